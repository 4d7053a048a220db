package core

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A pin is the record that ties a slot to the node with its data. A node writes it before it starts a task that writes to directories of
// the node, or to volumes that no second instance may write to. If the task runs already without a pin, as after an upgrade, the node
// writes it then. Package volumes records the named volumes themselves.

// recordDataPause is the pause before a node tries again to record the pin and the volumes of a running task.
const recordDataPause = 5 * time.Second

// pathsToPin returns the directories and single-writer volumes that must be pinned to this node for an attempt. It returns nil if the
// slot's pin already lists them all, or if the attempt no longer belongs to this node. It fails if another node has the data.
func (t *Tasks) pathsToPin(k record.SlotKey, epoch uint64) ([]string, error) {
	a, j := t.index.Slot(k), t.index.Jobs[k.Job]
	if !t.table.ownsAttempt(a, epoch) || j == nil || j.Incarnation() != k.Incarnation {
		return nil, nil
	}
	return reconcile.PathsToPin(j, a, t.index.Pins[k.Pin()], t.cfg.ID)
}

// pinRecord builds the pin, the record that ties a slot to this node because of its data. The local paths are single-writer volumes and
// directories that only this node has. The shared paths are directories on network file systems. The record must be on
// [Peers.DurableDisks] disks before the attempt starts.
func (t *Tasks) pinRecord(k record.SlotKey, epoch uint64, localPaths, sharedPaths []string, now time.Time) (gossip.Record, error) {
	pin := &record.Pin{Node: t.cfg.ID, NodeName: t.cfg.Name, Sources: localPaths, Shared: sharedPaths, Unused: true, Key: k.Pin()}

	// Using the job's incarnation as the major part makes the stamp greater than that of any expired pin.
	pin.Stamp = gossip.Stamp{Major: uint64(k.Incarnation), Mid: record.PinMid(k, epoch), Minor: 1, Writer: string(t.writer)}
	if old := t.index.Pins[pin.Key]; old != nil {
		sameAttempt := old.Stamp.Mid == pin.Stamp.Mid
		pin.Unused, pin.Left = old.Node != t.cfg.ID || old.Unused, record.WithoutNode(old.Left, t.cfg.ID)
		pin.Stamp.Major = old.Stamp.Major
		if sameAttempt {
			pin.Stamp.Minor = old.Stamp.Minor + 1
		}
		if pin.Stamp.Compare(old.Stamp) <= 0 {
			pin.Stamp.Major++ // supersede a pin from a forgotten incarnation
		}
	}
	return pin.Record(now)
}

// maxClaims limits how often a node tries to write a pin while other nodes write it concurrently.
const maxClaims = 10

// secureData pins the slot to this node and creates its volumes before the task starts, unless both are already recorded. It pulls the
// image first, so that a slot is never tied to a node that cannot start its task.
func (f *taskFlow) secureData(job *api.Job, spec *runtime.Spec) error {
	k, epoch := f.start.Key, f.start.Epoch
	paths, err := f.tasks.pathsToPin(k, epoch)
	volumes, volumesErr := f.tasks.volumes.VolumesToMake(k, epoch, f.Now)
	if err := cmp.Or(err, volumesErr); err != nil || len(paths)+len(volumes) == 0 {
		return err
	}

	if err := f.Do(effect.Fetch{Driver: job.Driver, Job: job.Name, Spec: *spec}); err != nil {
		return err
	}

	spec.Pull = PullAfterFetch(spec.Pull)
	return f.recordData(job.Driver, k, epoch)
}

// recordRunning records the pin, the volumes and the mount points of a task that is running already.
func (f *taskFlow) recordRunning(a action.RecordPin) {
	driver := f.tasks.index.Jobs[a.Key.Job].Spec.Driver
	if !f.tasks.machine.hasDriver(driver) {
		return
	}

	err := f.recordData(driver, a.Key, a.Epoch)
	f.noteMounts(driver, a.Key)
	if err != nil && !errors.As(err, new(action.ElsewhereError)) {
		f.tasks.log.WithField("task", a.Key.String()).WithError(err).
			Warn("failed to record the location of the task's data, retrying")
	}
}

// recordData pins the attempt's slot to this node, and then creates and records its named volumes.
func (f *taskFlow) recordData(driver string, k record.SlotKey, epoch uint64) error {
	if err := f.claimPin(driver, k, epoch); err != nil {
		return err
	}
	return f.tasks.volumes.MakeVolumes(f.Flow, driver, f.job, k, epoch)
}

// claimPin stores the record that ties a slot to this node, if the attempt writes data that is not pinned yet. It retries if a
// concurrent write supersedes the record, and fails if another node has the data.
func (f *taskFlow) claimPin(driver string, k record.SlotKey, epoch uint64) error {
	for range maxClaims {
		paths, err := f.tasks.pathsToPin(k, epoch)
		if err != nil || len(paths) == 0 {
			return err
		}

		// Find out which directories are on network file systems. Entries that are not absolute paths are volume names.
		dirs := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !filepath.IsAbs(path) })
		found := &effect.Locate{Driver: driver, Paths: dirs}
		if err := f.Do(found); err != nil {
			return err
		}

		local := slices.DeleteFunc(paths, func(path string) bool { return slices.Contains(found.Shared, path) })
		r, err := f.tasks.pinRecord(k, epoch, local, found.Shared, f.Now)
		if err != nil {
			return err
		}
		if superseded, err := f.Store(r); err != nil || !superseded {
			return err
		}
	}

	// Without a pin, the task's data would be left behind at its next move.
	return errors.New("cannot record the location of the task's data, because other nodes keep overwriting the record")
}

// liftFences removes single-writer volumes from this node's pins once their job incarnation has ended and its containers have exited.
// Until then the pin acts as a fence: it keeps a new job with the same name from writing to those volumes on another node.
func (t *Tasks) liftFences(l *reconcile.State, now time.Time) {
	if len(l.Unlisted) > 0 {
		return // an engine may have containers that it has not listed
	}

	for k, pin := range t.index.Pins {
		// Only the pinned node can know that the last writer has exited.
		isVolume := func(source string) bool { return !record.IsPath(source) }
		if pin.Node != t.cfg.ID || !slices.ContainsFunc(pin.Sources, isVolume) || t.mayWriteUnderPin(k, pin) {
			continue
		}

		next := *pin
		next.Sources = slices.DeleteFunc(slices.Clone(pin.Sources), isVolume)
		if len(next.Sources) == 0 {
			next.Node, next.NodeName = "", ""
		}
		next.Stamp = t.writer.Next(pin.Stamp)
		t.table.put(next.Record, now)
	}
}

// mayWriteUnderPin reports whether a task on this node may still write to the pinned data. This is possible while the pin's job
// incarnation exists, the slot has an operation in progress, or one of its containers has not exited.
func (t *Tasks) mayWriteUnderPin(k record.PinKey, pin *record.Pin) bool {
	j := t.index.Jobs[k.Job]

	// A job that this version cannot read may still be running, so its fence stays.
	if !t.index.CanRead(k.Job) || j != nil && !j.Removed && pin.OfIncarnation(j.Slot(k.Slot)) {
		return true
	}

	for slot := range t.ledger.busySlots() {
		if slot.Pin() == k {
			return true
		}
	}
	return slices.ContainsFunc(t.machine.listing.Containers, func(listed action.Container) bool {
		return listed.Key().Pin() == k && listed.State != runtime.Exited
	})
}

// noteMounts records the mount points of the slot's data directories, and saves them to disk if they have changed.
func (f *taskFlow) noteMounts(driver string, k record.SlotKey) {
	dirs := f.tasks.mounts.dataOf(k)
	if len(dirs) == 0 {
		return
	}
	find := &effect.FindMounts{Driver: driver, Dirs: dirs}
	if f.Do(find) == nil && f.tasks.mounts.noteMounted(k, find.At) {
		_ = f.Do(effect.SaveMounts{}) // a failure is logged, and means that a missing disk is not noticed after a restart
	}
}
