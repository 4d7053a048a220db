package core

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// noteStopAsked notes when a container was first told to stop, so that its exit does not count as a failure.
func (t *Tasks) noteStopAsked(id string, now time.Time) {
	if _, ok := t.stopAsked[id]; !ok {
		t.stopAsked[id] = now
	}
}

// stop stops a container. A failure is only logged, because the next tick retries.
func (f *taskFlow) stop(s action.Stop) {
	log := f.tasks.log.WithField("task", s.Container.Labels.Task())
	log.WithField("why", s.Why.String()).Info("stopping")
	err := f.tasks.stopWithHooks(f.Flow, s.Container, s.Grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("failed to stop the container, retrying")
	}
}

// remove deletes an exited container. A failure is only logged, because the next tick retries.
func (f *taskFlow) remove(r action.Remove) {
	if err := f.Do(effect.Delete{Container: r.Container}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		f.tasks.log.WithField("task", r.Container.Labels.Task()).WithError(err).Warn("failed to remove the container, retrying")
	}
}

// EndReaders fails this node's tasks, such as backups, that are reading copies of the given volumes, because the copies are being
// promoted to primaries. It returns the tasks' containers, which the caller must stop before any task writes to the volumes.
func (t *Tasks) EndReaders(volumes []string, now time.Time) (toStop []action.Container) {
	for _, container := range t.machine.listing.Containers {
		j := t.index.Jobs[container.Labels.Job]
		if container.State == runtime.Exited || j == nil {
			continue
		}

		k := container.Key()
		spec := cmp.Or(j.SpecOf(container.Labels.TemplateHash), &j.Spec)
		affected := slices.DeleteFunc(spec.CopiesRead(k.Slot), func(name string) bool { return !slices.Contains(volumes, name) })
		if len(affected) == 0 {
			continue
		}

		toStop = append(toStop, container)
		if a := t.index.Slot(k); a != nil && a.RunEpoch() == container.Labels.Epoch {
			t.report(action.Report{
				Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true,
				Reason: reason.New(reason.ReplicaPromoted, t.cfg.Name, affected[0]).String(),
			}, now)
		}
	}
	return toStop
}

// Release handles a coordinator's request to stop a task so that its slot can move. It marks the attempt as stopping, and the next tick
// stops the container. The request is ignored if it does not name this node's live attempt, or if the coordinator's job record is older
// than this node's.
func (t *Tasks) Release(request action.Release, now time.Time) {
	a, j := t.index.Slot(request.Key), t.index.Jobs[request.Key.Job]
	isLiveAttempt := t.table.ownsAttempt(a, request.Epoch) && a.State.Live()
	if !isLiveAttempt || j == nil || j.Stamp.Compare(request.Job) > 0 {
		return
	}

	t.table.updateSlot(request.Key, request.Epoch, now, func(a *record.Assignment) {
		if !j.Lifecycle().Batch {
			a.Replaces = a.LastGood()
		}
		a.State = api.Stopping
		a.SetReason(reason.FromText("stopped for rescheduling"))
	})
}
