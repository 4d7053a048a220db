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

// pathsToPin lists the directories and exclusive volumes that an attempt of this node writes to, unless the slot's pin has them all. It
// fails if another node has the data. It lists none if the attempt is no longer this node's.
func (t *Tasks) pathsToPin(k record.SlotKey, epoch uint64) ([]string, error) {
	a, j := t.index.Slot(k), t.index.Jobs[k.Job]
	if !t.table.ownsAttempt(a, epoch) || j == nil || j.Incarnation() != k.Incarnation {
		return nil, nil
	}
	return reconcile.PathsToPin(j, a, t.index.Pins[k.Pin()], t.cfg.ID)
}

// pinRecord returns the record that pins slot k to this node. Local has the exclusive volumes and the directories that only this node
// has, shared the directories on network file systems. The record has to be on as many disks as [Peers.DurableDisks] says before the
// attempt starts.
func (t *Tasks) pinRecord(k record.SlotKey, epoch uint64, local, shared []string, now time.Time) (gossip.Record, error) {
	pin := &record.Pin{Node: t.cfg.ID, NodeName: t.cfg.Name, Sources: local, Shared: shared, Unused: true, Key: k.Pin()}

	// With the incarnation as its major part, the stamp is above those of all pins that have expired.
	pin.Stamp = gossip.Stamp{Major: uint64(k.Incarnation), Mid: record.PinMid(k, epoch), Minor: 1, Writer: string(t.writer)}
	if old := t.index.Pins[pin.Key]; old != nil {
		again := old.Stamp.Mid == pin.Stamp.Mid
		pin.Unused, pin.Left = old.Node != t.cfg.ID || old.Unused, record.WithoutNode(old.Left, t.cfg.ID)
		pin.Stamp.Major = old.Stamp.Major
		if again {
			pin.Stamp.Minor = old.Stamp.Minor + 1
		}
		if pin.Stamp.Compare(old.Stamp) <= 0 {
			pin.Stamp.Major++ // the old record is of an incarnation that nobody remembers
		}
	}
	return pin.Record(now)
}

// maxClaims is how often a node tries to pin a slot to itself while other nodes write that pin too.
const maxClaims = 10

// secureData records the pin and makes the volumes of the attempt that f starts, unless the table has them already. It fetches the image
// first, so that no slot is tied to a node that cannot start its task.
func (f *taskFlow) secureData(job *api.Job, spec *runtime.Spec) error {
	k, epoch := f.start.Key, f.start.Epoch
	paths, err := f.tasks.pathsToPin(k, epoch)
	volumes, fault := f.tasks.volumes.VolumesToMake(k, epoch, f.Now)
	if err := cmp.Or(err, fault); err != nil || len(paths)+len(volumes) == 0 {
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

// recordData stores the pin of an attempt's slot, and then makes and records its named volumes.
func (f *taskFlow) recordData(driver string, k record.SlotKey, epoch uint64) error {
	if err := f.claimPin(driver, k, epoch); err != nil {
		return err
	}
	return f.tasks.volumes.MakeVolumes(f.Flow, driver, f.job, k, epoch)
}

// claimPin stores the record that pins slot k to this node, if the attempt needs one. It fails if another node has the data.
func (f *taskFlow) claimPin(driver string, k record.SlotKey, epoch uint64) error {
	for range maxClaims {
		paths, err := f.tasks.pathsToPin(k, epoch)
		if err != nil || len(paths) == 0 {
			return err
		}

		dirs := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !filepath.IsAbs(path) }) // the others are volumes
		found := &effect.Locate{Driver: driver, Paths: dirs}
		if err := f.Do(found); err != nil {
			return err
		}

		local := slices.DeleteFunc(paths, func(path string) bool { return slices.Contains(found.Shared, path) })
		r, err := f.tasks.pinRecord(k, epoch, local, found.Shared, f.Now)
		if err != nil {
			return err
		}
		if greater, err := f.Store(r); err != nil || !greater {
			return err
		}
	}
	return nil
}

// liftFences removes the exclusive volumes from the pins on this node whose job incarnation has ended, once none of its containers is
// left here. Until then, such a pin keeps a new job of that name from writing to the volumes on another node.
func (t *Tasks) liftFences(l *reconcile.State, now time.Time) {
	if len(l.Unlisted) > 0 {
		return // an engine may have containers that it has not listed
	}

	for k, pin := range t.index.Pins {
		// Only the node of a pin can know that its last writer has ended.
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

// mayWriteUnderPin reports whether a task may still write under a pin of this node: its job incarnation goes on, or a container of the
// slot is left here or is being started.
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

// noteMounts remembers on which file systems the directories of slot k are, and has that saved to disk if it is news.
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
