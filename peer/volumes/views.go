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
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file gives tasks views, which are fixed snapshots of replicas to read, and removes them when the tasks have ended.

const (
	viewPause      = 10 * time.Second    // between two checks for views that no task reads any more
	foreignViewTTL = 30 * 24 * time.Hour // how long the views of another agent on the same engine are left alone
	readerGrace    = 5 * time.Second     // for a task to end, when the replica that it reads is about to be promoted
)

// views tracks the views of this node's tasks: fixed snapshots of replicas that tasks mount to read. They are on the disk of the engine,
// so that tasks outlive this agent.
type views struct {
	mu      sync.Mutex           // guards the fields below
	starts  map[string]time.Time // when the start of a task was over, by viewName; zero while it is under way
	cleared bool                 // no view is left on the disk
}

// viewName returns the name of an attempt's view. The name includes the node's id, since nodes may share an engine.
func viewName(l runtime.Labels) string {
	return fmt.Sprintf("%s.%s.%d.%d.%d", l.Node, l.Job, l.Incarnation, l.Slot, l.Epoch)
}

// view returns the function for runtime.Spec.View, which pins the snapshots that a task reads, or nil if the task reads no replica. Call
// done after the start of the task.
func (m *Manager) view(spec runtime.Spec) (view func(context.Context) (map[string]string, error), done func()) {
	var names []string
	for _, v := range spec.Access.Volumes {
		if v.OfCopy() {
			names = append(names, v.Source)
		}
	}
	if len(names) == 0 || !m.canCopy {
		return nil, func() {}
	}

	name := viewName(spec.Labels)
	setStartTime := func(at time.Time) {
		m.views.mu.Lock()
		defer m.views.mu.Unlock()
		if m.views.starts == nil {
			m.views.starts = map[string]time.Time{}
		}
		m.views.starts[name], m.views.cleared = at, false
	}
	setStartTime(time.Time{})

	return func(ctx context.Context) (map[string]string, error) {
		k := record.SlotKey{Job: spec.Labels.Job, Incarnation: spec.Labels.Incarnation, Slot: spec.Labels.Slot}
		if err := policy.Replicas(m.state.View()).CheckReplicas(k); err != nil {
			return nil, err
		}
		if err := m.checkCurrent(ctx, names); err != nil {
			return nil, err
		}
		return m.replicator.View(ctx, name, names)
	}, func() { setStartTime(time.Now()) }
}

// checkCurrent fails if this node's replica of one of the volumes is old, so that no backup succeeds with stale data.
func (m *Manager) checkCurrent(ctx context.Context, volumes []string) error {
	for _, name := range volumes {
		at, err := m.replicator.SnapshotTime(ctx, []string{name})
		if err != nil {
			return err
		}

		if why := policy.Replicas(m.state.View()).WhyTooOld(name, at); why != nil && !at.IsZero() {
			return why.Err()
		}
		if err := m.checkFollows(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// checkFollows fails if this node's replica is a former primary that the new primary has not updated yet. Its data may be recent, but is
// not the data that the tasks continued with.
func (m *Manager) checkFollows(ctx context.Context, name string) error {
	unproven, err := m.replicator.IsUnproven(ctx, name)
	if unproven && policy.Replicas(m.state.View()).CanUpdate(name) {
		return reason.New(reason.ReplicaNotWhole, name).Err()
	}
	return err
}

// watchViews removes the snapshots of replicas that no task reads any more, until ctx ends.
func (m *Manager) watchViews(ctx context.Context) {
	for timing.Sleep(ctx, timing.OnGrid(viewPause)) {
		m.DropViews(ctx)
	}
}

// DropViews removes the snapshots of replicas that were made for tasks which have ended, also for those of an earlier agent.
func (m *Manager) DropViews(ctx context.Context) {
	list := m.state.Listing()
	inUse := map[string]bool{}
	for _, h := range list.Containers {
		inUse[viewName(h.Labels)] = h.State != runtime.Exited
	}

	// A task that is starting may be missing from the list, but needs its view.
	m.views.mu.Lock()
	for name, startedAt := range m.views.starts {
		startedBeforeList := !startedAt.IsZero() && startedAt.Before(list.At)
		inUse[name] = inUse[name] || !startedBeforeList
		if startedBeforeList {
			delete(m.views.starts, name)
		}
	}

	// Without a complete list of containers, any view may still be in use.
	listIncomplete := list.At.IsZero() || len(list.Unlisted) > 0
	skip := m.views.cleared || listIncomplete || !m.canCopy
	m.views.mu.Unlock()
	if skip {
		return
	}

	anyLeft, err := m.replicator.DropViews(ctx, func(name string, made time.Time) bool {
		own := strings.HasPrefix(name, string(m.state.ID)+".")
		return inUse[name] || !own && time.Since(made) < foreignViewTTL
	})
	if err != nil {
		m.log.WithError(err).Debug("failed to remove the snapshots that finished tasks were reading")
	}

	m.views.mu.Lock()
	defer m.views.mu.Unlock()
	m.views.cleared = !anyLeft && len(m.views.starts) == 0
}

// endReaders stops the tasks that read replicas which are about to be promoted. If a task cannot be stopped, the promoted volume gets
// separate files, so the task's view does not change.
func (m *Manager) endReaders(ctx context.Context, volumes []string) {
	var readers []action.Container
	m.state.Update(func(c *core.Core) { readers = c.Tasks.EndReaders(volumes, time.Now()) })
	if len(readers) == 0 {
		return
	}

	var ending sync.WaitGroup
	for _, h := range readers {
		ending.Go(func() {
			if err := m.state.Drivers[h.Driver].Stop(ctx, h.ID, readerGrace); err != nil {
				m.log.WithError(err).WithField("task", h.Labels.Task().String()).Warn(
					"failed to stop a task that reads a copy of a volume")
			}
		})
	}
	ending.Wait()

	_ = m.state.AskLoop(ctx, func(loop state.Executor) error { // without a new list, the views only stay longer
		loop.ListContainers(ctx)
		return nil
	})
	m.DropViews(ctx)
}
