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

// stop stops a container. A failure is only logged, since the next tick asks again.
func (f *taskFlow) stop(s action.Stop) {
	log := f.tasks.log.WithField("task", s.Container.Labels.Task())
	log.WithField("why", s.Why.String()).Info("stopping")
	err := f.tasks.endContainer(f.Flow, s.Container, s.Grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("failed to stop the container, retrying")
	}
}

// remove deletes an exited container. A failure is only logged, since the next tick asks again.
func (f *taskFlow) remove(r action.Remove) {
	if err := f.Do(effect.Delete{Container: r.Container}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		f.tasks.log.WithField("task", r.Container.Labels.Task()).WithError(err).Warn("failed to remove the container, retrying")
	}
}

// EndReaders reports as failed the tasks of this node that read replicas of the volumes, such as backups, because these replicas are
// being promoted. It returns their containers, which the caller has to stop before other tasks write to the volumes.
func (t *Tasks) EndReaders(volumes []string, now time.Time) (ends []action.Container) {
	for _, container := range t.machine.listing.Containers {
		j := t.index.Jobs[container.Labels.Job]
		if container.State == runtime.Exited || j == nil {
			continue
		}

		k := container.Key()
		spec := cmp.Or(j.SpecOf(container.Labels.TemplateHash), &j.Spec)
		read := slices.DeleteFunc(spec.CopiesRead(k.Slot), func(name string) bool { return !slices.Contains(volumes, name) })
		if len(read) == 0 {
			continue
		}

		ends = append(ends, container)
		if a := t.index.Slot(k); a != nil && a.Ran() == container.Labels.Epoch {
			t.report(action.Report{
				Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true,
				Reason: reason.New(reason.ReplicaPromoted, t.cfg.Name, read[0]).String(),
			}, now)
		}
	}
	return ends
}

// Release handles a coordinator's request to release a slot: it marks this node's attempt as stopping, and the next tick stops the task.
// It ignores the request unless that names the present live attempt, and the coordinator's record of the job is at least as new as this
// node's.
func (t *Tasks) Release(r action.Release, now time.Time) {
	a, j := t.index.Slot(r.Key), t.index.Jobs[r.Key.Job]
	isLiveAttempt := t.table.ownsAttempt(a, r.Epoch) && a.State.Live()
	if !isLiveAttempt || j == nil || j.Stamp.Compare(r.Job) > 0 {
		return
	}

	t.table.updateSlot(r.Key, r.Epoch, now, func(a *record.Assignment) {
		if !j.Lifecycle().Batch {
			a.Replaces = a.LastGood()
		}
		a.State = api.Stopping
		a.SetReason(reason.FromText("stopped for rescheduling"))
	})
}
