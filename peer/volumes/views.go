package volumes

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file manages views. A view is a pinned snapshot of a volume's copy, which a task mounts for reading. It is removed after the task
// exits.

const (
	viewPause      = 10 * time.Second    // how often to check for unused views
	foreignViewTTL = 30 * 24 * time.Hour // how long the views of another agent on the same engine are left alone
	readerGrace    = 5 * time.Second     // stop timeout for a task that reads a copy which is about to be promoted
)

// views tracks the pinned snapshots that this node's tasks mount for reading. The snapshots are stored on the engine's disk, so that the
// tasks can outlive this agent.
type views struct {
	mu      sync.Mutex           // guards the fields below
	starts  map[string]time.Time // when each task finished starting, by viewName; zero while it is starting
	cleared bool                 // no view is left on the disk
}

// viewName returns the name of an attempt's view. The name includes the node's id, since nodes may share an engine.
func viewName(l runtime.Labels) string {
	return fmt.Sprintf("%s.%s.%d.%d.%d", l.Node, l.Job, l.Incarnation, l.Slot, l.Epoch)
}

// prepareView supports tasks that read the local copy of a volume, such as backups. The returned pin function creates a
// view: read-only snapshots for the task to mount. It is nil if the task reads no copies. The caller must call done after
// starting the task.
func (m *Manager) prepareView(spec runtime.Spec) (pin func(context.Context) (map[string]string, error), done func()) {
	var volumeNames []string
	for _, volume := range spec.Access.Volumes {
		if volume.OfCopy() {
			volumeNames = append(volumeNames, volume.Source)
		}
	}
	if len(volumeNames) == 0 || !m.canCopy {
		return nil, func() {}
	}

	// The zero time marks the task as starting, which keeps DropViews from removing its snapshots.
	name := viewName(spec.Labels)
	m.views.setStartTime(name, time.Time{})

	pin = func(ctx context.Context) (map[string]string, error) {
		return m.pinSnapshots(ctx, spec.Labels, volumeNames)
	}
	done = func() { m.views.setStartTime(name, time.Now()) }
	return pin, done
}

// setStartTime records when the task of the named view finished starting.
func (v *views) setStartTime(name string, at time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if v.starts == nil {
		v.starts = map[string]time.Time{}
	}
	v.starts[name] = at
	v.cleared = false
}

// pinSnapshots creates a task's view of the local copies of the named volumes. It fails if a copy is out of date.
func (m *Manager) pinSnapshots(ctx context.Context, task runtime.Labels, volumeNames []string) (map[string]string, error) {
	slot := record.SlotKey{Job: task.Job, Incarnation: task.Incarnation, Slot: task.Slot}
	if err := policy.Copies(m.state.View()).CheckCopies(slot); err != nil {
		return nil, err
	}
	if err := m.checkCurrent(ctx, volumeNames); err != nil {
		return nil, err
	}
	return m.replicator.View(ctx, viewName(task), volumeNames)
}

// checkCurrent returns an error if this node's copy of any of the volumes is out of date. This keeps a backup task from succeeding with
// stale data.
func (m *Manager) checkCurrent(ctx context.Context, volumes []string) error {
	for _, name := range volumes {
		snapshotTime, err := m.replicator.SnapshotTime(ctx, []string{name})
		if err != nil {
			return err
		}

		hasSnapshot := !snapshotTime.IsZero()
		tooOld := policy.Copies(m.state.View()).WhyTooOld(name, snapshotTime)
		if hasSnapshot && tooOld != nil {
			return tooOld.Err()
		}
		if err := m.checkNotDiverged(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// checkNotDiverged returns an error if this node's copy of a volume used to be the primary, and is still waiting for its first update from
// the new primary. Such a copy may be recent, but it does not hold the data that the tasks have used since the failover.
func (m *Manager) checkNotDiverged(ctx context.Context, name string) error {
	unproven, err := m.replicator.MayHaveUnsentWrites(ctx, name)
	if unproven && policy.Copies(m.state.View()).CanUpdate(name) {
		return reason.New(reason.NoCompleteCopy, name).Err()
	}
	return err
}

// watchViews periodically removes the pinned snapshots that tasks no longer read, until ctx is done.
func (m *Manager) watchViews(ctx context.Context) {
	for timing.Sleep(ctx, timing.OnGrid(viewPause)) {
		m.DropViews(ctx)
	}
}

// DropViews removes the views (pinned snapshots of volume copies) of tasks that have exited, including tasks from an earlier run of the
// agent.
func (m *Manager) DropViews(ctx context.Context) {
	m.dropViews(ctx, m.state.Listing)
}

// dropViews removes the read-only snapshots (views) that finished tasks had mounted. The latestListing function returns
// the most recent list of this node's containers.
func (m *Manager) dropViews(ctx context.Context, latestListing func() action.Listing) {
	listing := latestListing()
	m.views.forgetStartsBefore(listing.At)
	if m.views.isCleared() || !m.canCopy {
		return
	}

	// Without a complete list of containers, any view may still be in use.
	if !listing.Complete() {
		return
	}

	// Check each view just before its removal, because tasks may start in the meantime.
	shouldKeep := func(name string, createdAt time.Time) bool {
		return m.views.mayBeInUse(name, latestListing) || m.isRecentForeignView(name, createdAt)
	}
	anyLeft, err := m.replicator.DropViews(ctx, shouldKeep)
	if err != nil {
		m.log.WithError(err).Debug("failed to remove the snapshots that finished tasks were reading")
	}

	m.views.mu.Lock()
	defer m.views.mu.Unlock()
	m.views.cleared = !anyLeft && len(m.views.starts) == 0
}

// forgetStartsBefore stops tracking the task starts that a container listing of the given time already covers.
func (v *views) forgetStartsBefore(listedAt time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for name, startedAt := range v.starts {
		if !startedAt.IsZero() && startedAt.Before(listedAt) {
			delete(v.starts, name)
		}
	}
}

// isCleared reports whether the disk is known to have no views.
func (v *views) isCleared() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.cleared
}

// mayBeInUse reports whether a task may still need the named view (its read-only snapshots). That is the case while the
// task is starting, and until the list of containers shows that it has exited.
func (v *views) mayBeInUse(name string, latestListing func() action.Listing) bool {
	v.mu.Lock()
	_, starting := v.starts[name]
	v.mu.Unlock()
	if starting {
		return true
	}

	// Read the listing second, so that it covers any start that a concurrent cleanup has just forgotten.
	listing := latestListing()
	if !listing.Complete() {
		return true
	}

	for _, container := range listing.Containers {
		if container.State != runtime.Exited && viewName(container.Labels) == name {
			return true
		}
	}
	return false
}

// isRecentForeignView reports whether a view belongs to another node on the same engine, and has not expired yet.
func (m *Manager) isRecentForeignView(name string, createdAt time.Time) bool {
	own := strings.HasPrefix(name, string(m.state.ID)+".")
	return !own && time.Since(createdAt) < foreignViewTTL
}

// stopReaders stops the tasks that read this node's copies of the volumes, before the copies are promoted to primaries. Failing to stop a
// task is safe: the promoted volume then gets separate files, so the snapshot that the task reads does not change.
func (m *Manager) stopReaders(ctx context.Context, volumes []string) {
	var readers []action.Container
	m.state.Update(func(c *core.Core) { readers = c.Tasks.EndReaders(volumes, time.Now()) })
	if len(readers) == 0 {
		return
	}

	var wg sync.WaitGroup
	for _, container := range readers {
		wg.Go(func() {
			if err := m.state.Drivers[container.Driver].Stop(ctx, container.ID, readerGrace); err != nil {
				m.log.WithError(err).WithField("task", container.Labels.Task().String()).Warn(
					"failed to stop a task that reads a copy of a volume")
			}
		})
	}
	wg.Wait()

	// Refresh the container list, so that DropViews sees that the tasks have exited. If this fails, their snapshots are removed later.
	_ = m.state.AskLoop(ctx, func(loop state.Executor) error {
		loop.ListContainers(ctx)
		return nil
	})
	m.DropViews(ctx)
}
