package reconcile

import (
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// tooSoon reports whether action stops a task to which other nodes may still send connections that
// another task could serve. The wait is part of no grace period, but never longer than that.
func (l *State) tooSoon(act action.Action) bool {
	s, ok := act.(action.Stop)
	if !ok || s.Container.State != runtime.Running || s.Container.Reason == runtime.Paused || s.Container.Health == runtime.Unhealthy {
		return false
	}
	h, k := s.Container, s.Container.Key()
	j, a := l.Jobs[k.Job], l.Slots[k]
	if a == nil || !l.current(k) || j.Removed || j.Stopped || j.Lifecycle().Batch || a.ListensOn(&h.Container) == "" && len(j.Spec.UDPPorts()) == 0 {
		return false
	}
	others := j.Spec.Replicas
	if j.Lifecycle().Global {
		others = 2 // the tasks of other nodes
	}
	if j.Wants(k.Slot) && (!a.Good() || a.ContainerID == h.ID) {
		others-- // nobody serves this slot in its place
	}
	wait := min(l.HeadStart, s.Grace)
	if others == 0 || wait <= 0 {
		return false
	}
	if a.Owner() == l.Self && a.ContainerID == h.ID && a.State.Live() {
		return true // the record that says so is only being written
	}
	since := l.Now.Sub(l.Changed(k))
	return since >= 0 && since < wait // a clock that was set back must not keep the task
}
