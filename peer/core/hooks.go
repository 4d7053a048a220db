package core

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A task's hooks run inside the flows that start and stop it. The slot is busy during that time, so the reconciler cannot stop the task
// if its volume lease expires. A hook therefore never starts without a lease, and each tick cancels the hooks whose lease is lost.

// A hookRun is a flow that waits for the hooks of a task.
type hookRun struct {
	flow      *flow.Flow
	key       record.SlotKey
	cancelled bool // the lease of the task has ended
}

// runHooks runs a task's hooks within the flow. It returns [runtime.ErrNoLease] if the task lacks a volume lease, or loses it while the
// hooks run.
func (t *Tasks) runHooks(f *flow.Flow, hooks effect.RunHooks) error {
	run := &hookRun{flow: f, key: hooks.Container.Key()}
	if !t.mayRunHooks(run.key, f.Now) {
		return runtime.ErrNoLease
	}

	t.hookRuns = append(t.hookRuns, run)
	err := f.Do(hooks)
	t.hookRuns = slices.DeleteFunc(t.hookRuns, func(other *hookRun) bool { return other == run })

	if run.cancelled {
		return runtime.ErrNoLease
	}
	return err
}

// mayRunHooks reports whether this node holds the volume leases that the slot's task needs. Only the simulator sets the planted bug.
func (t *Tasks) mayRunHooks(k record.SlotKey, now time.Time) bool {
	return t.volumes.MayWrite(t.view(now), k, true) || t.faults.Bug == planted.HooksOutlastLease
}

// watchHooks cancels running hooks whose task has lost its volume lease. The next tick stops the task.
func (t *Tasks) watchHooks(now time.Time) {
	for _, run := range t.hookRuns {
		if !t.mayRunHooks(run.key, now) {
			run.cancelled = true
			run.flow.Cancel()
		}
	}
}

// hooksOf returns a container's hooks, taken from the job version that its labels identify. It returns none if this node no longer
// knows that version.
func (t *Tasks) hooksOf(labels runtime.Labels) (postStart, preStop []api.Hook) {
	if j := t.index.Jobs[labels.Job]; j != nil && !j.Removed && j.Incarnation() == labels.Incarnation {
		if spec := j.SpecOf(labels.TemplateHash); spec != nil {
			return spec.PostStart, spec.PreStop
		}
	}

	// Fall back to the job's history, newest first.
	for _, v := range slices.Backward(t.index.Versions.Of[labels.Job]) {
		if spec := v.SpecOf(labels.TemplateHash); spec != nil && v.Incarnation() == labels.Incarnation {
			return spec.PostStart, spec.PreStop
		}
	}
	return nil, nil
}

// postStart runs the post_start hooks in a container that has just started. If a hook fails, it stops the container before returning
// the error, because the next attempt would otherwise mistake the running container for a good one.
func (f *taskFlow) postStart(container action.Container, hooks []api.Hook) error {
	t := f.tasks
	if f.start.Restarts == 0 { // after a restart, keep the reason for the previous exit
		r := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Starting}
		if a := t.index.Slot(r.Key); a != nil && a.State.Live() {
			t.report(r.Because(reason.New(reason.RunsPostStart)), f.Now)
		}
	}

	// Refresh the container list first: only listed containers can reach services and keep their leases.
	_ = f.Do(effect.List{})
	failure := t.runHooks(f.Flow, effect.RunHooks{Container: container, Hooks: hooks, Within: f.Timeout})
	if failure == nil || f.unwanted || errors.Is(failure, runtime.ErrNoLease) {
		return failure
	}

	_ = f.Do(effect.List{})
	hasExited := func(o action.Container) bool { return o.ID == container.ID && o.State == runtime.Exited }
	if slices.ContainsFunc(t.machine.listing.Containers, hasExited) {
		return runtime.ErrBusy // the task exited on its own, and the next tick reports how
	}

	log := t.log.WithField("task", container.Labels.Task())
	log.WithError(failure).Warn("post_start failed")
	t.noteStopAsked(container.ID, f.Now)
	err := f.Do(effect.End{Container: container, Grace: time.Duration(container.Labels.StopTimeout)})
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("failed to stop the container, retrying")
		return runtime.ErrBusy
	}
	return errors.New(reason.New(reason.PostStartFailed, failure).String())
}

// stopWithHooks runs the container's pre_stop hooks and then stops it. The hooks and the container each get the full grace period. A
// failed hook is only logged, because updates, drains and moves depend on the task stopping.
func (t *Tasks) stopWithHooks(f *flow.Flow, container action.Container, grace time.Duration) error {
	_, hooks := t.hooksOf(container.Labels)
	canRun := container.State == runtime.Running && container.Reason != runtime.Paused
	if len(hooks) > 0 && canRun && grace > 0 {
		if err := t.runHooks(f, effect.RunHooks{Container: container, Hooks: hooks, Within: grace}); err != nil {
			t.log.WithField("task", container.Labels.Task()).WithError(err).Warn("pre_stop failed, stopping anyway")
		}
	}
	return f.Do(effect.End{Container: container, Grace: grace})
}
