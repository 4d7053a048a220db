package core

import (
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
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// A pin is the record that ties a slot to the node with its data. A node writes it before it starts a task that writes to
// directories of the node, or to volumes that no second instance may write to. If the task runs already without a pin, as
// after an upgrade, the node writes it then. Package volumes records the named volumes themselves.

// recordDataPause is the pause before a node tries again to record the pin and the volumes of a running task.
const recordDataPause = 5 * time.Second

// pathsToPin returns the directories and single-writer volumes that must be pinned to this node for an attempt. It
// returns nil if the slot's pin already lists them all, or if the attempt no longer belongs to this node. It fails if
// another node has the data.
func (t *Tasks) pathsToPin(key record.SlotKey, epoch uint64) ([]string, error) {
	assignment := t.index.Slot(key)
	job := t.index.Job(key.Job)
	if !t.table.ownsAttempt(assignment, epoch) || !matchesIncarnation(job, key) {
		return nil, nil
	}
	return reconcile.PathsToPin(job, assignment, t.index.Pins[key.PinKey()], t.index.VolumesNamed, t.cfg.ID)
}

// pinRecord builds the record that ties a task to this node because of its data. The record must be on
// [Peers.DurableDisks] disks before the task starts.
//
// localPaths are single-writer volumes and directories that only this node has. sharedPaths are directories on network
// file systems.
func (t *Tasks) pinRecord(
	key record.SlotKey, epoch uint64, localPaths, sharedPaths []string, now time.Time,
) (gossip.Record, error) {
	old := t.index.Pins[key.PinKey()]
	pin := &record.Pin{
		Node:        t.cfg.ID,
		NodeName:    t.cfg.Name,
		Sources:     localPaths,
		SharedPaths: sharedPaths,
		Unused:      true,
		Key:         key.PinKey(),
		Stamp:       t.pinStamp(key, epoch, old),
	}

	// Keep the list of other nodes that still have earlier data of this task.
	if old != nil {
		pin.LeftBehind = record.WithoutNode(old.LeftBehind, t.cfg.ID)
		if old.Node == t.cfg.ID {
			pin.Unused = old.Unused // a task may already have used the data on this node
			pin.Images = old.Images
		}
	}
	return pin.Record(now)
}

// pinStamp returns the version stamp for a new record of a task's data location. The stamp wins over that of the old
// record, which may be nil.
func (t *Tasks) pinStamp(key record.SlotKey, epoch uint64, old *record.Pin) gossip.Stamp {
	stamp := gossip.Stamp{Mid: record.PinMid(key, epoch), Minor: 1, Writer: string(t.writer)}
	if old == nil {
		// The job's creation time makes the stamp greater than that of any expired pin.
		stamp.Major = uint64(key.Incarnation)
		return stamp
	}

	stamp.Major = old.Stamp.Major
	sameAttempt := old.Stamp.Mid == stamp.Mid
	if sameAttempt {
		stamp.Minor = old.Stamp.Minor + 1
	}
	if stamp.Compare(old.Stamp) <= 0 {
		stamp.Major++ // supersede a pin left by a forgotten job with the same name
	}
	return stamp
}

// maxClaims limits how often a node tries to write a pin while other nodes write it concurrently.
const maxClaims = 10

// ensureDataRecorded ties a starting task to this node and creates its volumes, unless both have been done already.
func (f *taskFlow) ensureDataRecorded(job *api.Job, spec *runtime.Spec) error {
	start := f.start
	paths, pathsErr := f.tasks.pathsToPin(start.Key, start.Epoch)
	newVolumes, volumesErr := f.tasks.volumes.VolumesToCreate(start.Key, start.Epoch, f.Now)
	if pathsErr != nil {
		return pathsErr
	}
	if volumesErr != nil {
		return volumesErr
	}
	if len(paths) == 0 && len(newVolumes) == 0 {
		return nil
	}

	// Pull the image first, so that a slot is never tied to a node that cannot start its task.
	if err := f.Do(effect.Fetch{Driver: job.Driver, Job: job.Name, Spec: *spec}); err != nil {
		return err
	}
	spec.Pull = PullAfterFetch(spec.Pull)

	return f.recordData(job.Driver, start.Key, start.Epoch)
}

// recordDataOfRunningTask records where an already running task keeps its data: the node, the volumes and the mount
// points.
func (f *taskFlow) recordDataOfRunningTask(request action.RecordPin) {
	driver := f.tasks.index.Job(request.Key.Job).Spec.Driver
	if !f.tasks.machine.hasDriver(driver) {
		return
	}

	err := f.recordData(driver, request.Key, request.Epoch)
	f.noteMounts(driver, request.Key) // even if recordData failed
	if err != nil && !isDataElsewhere(err) {
		log := f.tasks.log.WithField("task", request.Key.String())
		log.WithError(err).Warn("failed to record the location of the task's data, retrying")
	}
}

// isDataElsewhere reports whether the error means that the task cannot use the data on this node.
func isDataElsewhere(err error) bool {
	var elsewhere action.ElsewhereError
	return errors.As(err, &elsewhere)
}

// recordData pins the attempt's slot to this node, and then creates and records its named volumes.
func (f *taskFlow) recordData(driver string, key record.SlotKey, epoch uint64) error {
	if err := f.claimPin(driver, key, epoch); err != nil {
		return err
	}
	return f.tasks.volumes.MakeVolumes(f.Flow, driver, f.job, key, epoch)
}

// claimPin ties a task to this node before it writes local data, by storing a record called a pin. It does nothing if the
// data is already pinned here, and fails if another node has the data. It retries after a conflicting write.
func (f *taskFlow) claimPin(driver string, key record.SlotKey, epoch uint64) error {
	for range maxClaims {
		paths, err := f.tasks.pathsToPin(key, epoch)
		if err != nil {
			return err
		}
		if len(paths) == 0 {
			return nil
		}

		local, shared, err := f.classifyPaths(driver, paths)
		if err != nil {
			return err
		}
		pin, err := f.tasks.pinRecord(key, epoch, local, shared, f.Now)
		if err != nil {
			return err
		}

		superseded, err := f.Store(pin)
		if err != nil {
			return err
		}
		if !superseded {
			return nil
		}
	}

	// Without a pin, the task's data would be left behind at its next move.
	return errors.New("cannot record the location of the task's data, because other nodes keep overwriting the record")
}

// classifyPaths splits paths into those that only this node has, and directories on network file systems. It modifies
// the given slice.
func (f *taskFlow) classifyPaths(driver string, paths []string) (local, shared []string, err error) {
	dirs := make([]string, 0, len(paths))
	for _, path := range paths {
		if filepath.IsAbs(path) { // other entries are volume names
			dirs = append(dirs, path)
		}
	}

	locate := &effect.Locate{Driver: driver, Paths: dirs}
	if err := f.Do(locate); err != nil {
		return nil, nil, err
	}

	isShared := func(path string) bool { return slices.Contains(locate.Shared, path) }
	return slices.DeleteFunc(paths, isShared), locate.Shared, nil
}

// liftFences releases this node's exclusive hold on single-writer volumes once their job is gone and its containers have
// exited. The hold is an entry in the task's pin record. It keeps a new job with the same name from writing to the
// volumes on another node.
func (t *Tasks) liftFences(local *reconcile.State, now time.Time) {
	if len(local.UnresponsiveDrivers) > 0 {
		return // an engine may have containers that it has not listed
	}

	for key, pin := range t.index.Pins {
		if pin.Node != t.cfg.ID {
			continue // only the pinned node can know that the last writer has exited
		}
		if !slices.ContainsFunc(pin.Sources, isVolumeName) {
			continue
		}
		if t.mayWritePinnedData(key, pin) {
			continue
		}

		next := *pin
		next.Sources = slices.DeleteFunc(slices.Clone(pin.Sources), isVolumeName)
		if len(next.Sources) == 0 {
			next.Node = ""
			next.NodeName = ""
		}
		next.Stamp = t.writer.NextStamp(pin.Stamp)
		t.table.put(next.Record, now)
	}
}

// isVolumeName reports whether a pin's source names a volume rather than a directory.
func isVolumeName(source string) bool { return !record.IsPath(source) }

// mayWritePinnedData reports whether a task may still write to the data that ties it to this node. It may while its job
// exists, while it is being started or stopped, and until all its containers have exited.
func (t *Tasks) mayWritePinnedData(key record.PinKey, pin *record.Pin) bool {
	if !t.index.CanRead(key.Job) {
		return true // a job that this version cannot read may still be running
	}

	job := t.index.Job(key.Job)
	jobExists := job != nil && !job.Removed
	if jobExists && pin.IsCurrentFor(job.Slot(key.Slot)) {
		return true
	}

	for slot := range t.ledger.busySlots() {
		if slot.PinKey() == key {
			return true
		}
	}

	for _, container := range t.machine.byJob[key.Job] {
		if container.Key().PinKey() == key && container.State != runtime.Exited {
			return true
		}
	}
	return false
}

// noteMounts records the disks and the use of the slot's data, and saves them if they have changed.
func (f *taskFlow) noteMounts(driver string, key record.SlotKey) {
	t := f.tasks
	if !t.mounts.isTracked(key) {
		return
	}

	spec := t.mounts.specOf(key)
	found, err := t.mounts.findDisks(f.Flow, driver, policy.HostDirs(spec, key.Slot))
	if err != nil {
		return
	}

	t.mounts.noteMounted(key, found)
	if t.cfg.FindsWriters {
		t.mounts.noteUse(spec, key, t.sharersOf(spec, key, f.Now))
	}
	t.mounts.save(f.Flow)
}
