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

// The hooks of a task are steps of the flows that start and stop it. Its slot is busy meanwhile, so the reconciler could not stop the task
// when its lease ends. Hence no hook begins without a lease, and each tick cancels those that have lost theirs.

// A hookRun is a flow that waits for the hooks of a task.
type hookRun struct {
	flow      *flow.Flow
	key       record.SlotKey
	cancelled bool // the lease of the task has ended
}

// runHooks executes e in the flow f. The error is [runtime.ErrNoLease] if the task must not write any more.
func (t *Tasks) runHooks(f *flow.Flow, e effect.RunHooks) error {
	run := &hookRun{flow: f, key: e.Container.Key()}
	if !t.mayRunHooks(run.key, f.Now) {
		return runtime.ErrNoLease
	}

	t.hookRuns = append(t.hookRuns, run)
	err := f.Do(e)
	t.hookRuns = slices.DeleteFunc(t.hookRuns, func(other *hookRun) bool { return other == run })

	if run.cancelled {
		return runtime.ErrNoLease
	}
	return err
}

// mayRunHooks reports whether this node holds the leases that the task of slot k needs.
func (t *Tasks) mayRunHooks(k record.SlotKey, now time.Time) bool {
	return t.volumes.MayWrite(t.view(now), k, true) || t.faults.Bug == planted.HooksOutlastLease
}

// watchHooks cancels the flows that run hooks in a task whose lease ends. The next tick stops that task.
func (t *Tasks) watchHooks(now time.Time) {
	for _, run := range t.hookRuns {
		if !t.mayRunHooks(run.key, now) {
			run.cancelled = true
			run.flow.Cancel()
		}
	}
}

// hooksOf returns the hooks of the version of its job that a container with these labels was made from. It returns none if this node
// does not know that version any more.
func (t *Tasks) hooksOf(l runtime.Labels) (postStart, preStop []api.Hook) {
	if j := t.index.Jobs[l.Job]; j != nil && !j.Removed && j.Incarnation() == l.Incarnation {
		if spec := j.SpecOf(l.TemplateHash); spec != nil {
			return spec.PostStart, spec.PreStop
		}
	}

	for _, v := range slices.Backward(t.index.Versions.Of[l.Job]) {
		if spec := v.SpecOf(l.TemplateHash); spec != nil && v.Incarnation() == l.Incarnation {
			return spec.PostStart, spec.PreStop
		}
	}
	return nil, nil
}

// postStart runs hooks in the container h, which f has just started. If one fails, it stops the container before it returns the error,
// since the next attempt would take a container that runs for a good one.
func (f *taskFlow) postStart(h action.Container, hooks []api.Hook) error {
	t := f.tasks
	if f.start.Restarts == 0 { // else the record says why the task had ended
		r := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Starting}
		if a := t.index.Slot(r.Key); a != nil && a.State.Live() {
			t.report(r.Because(reason.New(reason.RunsPostStart)), f.Now)
		}
	}

	_ = f.Do(effect.List{}) // only containers that are listed reach services, and keep their leases
	failure := t.runHooks(f.Flow, effect.RunHooks{Container: h, Hooks: hooks, Within: f.Timeout})
	if failure == nil || f.unwanted || errors.Is(failure, runtime.ErrNoLease) {
		return failure
	}

	_ = f.Do(effect.List{})
	hasExited := func(o action.Container) bool { return o.ID == h.ID && o.State == runtime.Exited }
	if slices.ContainsFunc(t.machine.listing.Containers, hasExited) {
		return runtime.ErrBusy // the program has ended by itself, and the next tick says how
	}

	log := t.log.WithField("task", h.Labels.Task())
	log.WithError(failure).Warn("post_start failed")
	t.noteStopAsked(h.ID, f.Now)
	err := f.Do(effect.End{Container: h, Grace: time.Duration(h.Labels.StopTimeout)})
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("failed to stop the container, retrying")
		return runtime.ErrBusy
	}
	return errors.New(reason.New(reason.PostStartFailed, failure).String())
}

// endContainer runs the pre_stop hooks of the container h, and then stops it. The hooks and the container each get the full grace
// period. A failed hook is only logged, because updates, drains and moves depend on the task stopping.
func (t *Tasks) endContainer(f *flow.Flow, h action.Container, grace time.Duration) error {
	_, hooks := t.hooksOf(h.Labels)
	canRun := h.State == runtime.Running && h.Reason != runtime.Paused
	if len(hooks) > 0 && canRun && grace > 0 {
		if err := t.runHooks(f, effect.RunHooks{Container: h, Hooks: hooks, Within: grace}); err != nil {
			t.log.WithField("task", h.Labels.Task()).WithError(err).Warn("pre_stop failed, stopping anyway")
		}
	}
	return f.Do(effect.End{Container: h, Grace: grace})
}
