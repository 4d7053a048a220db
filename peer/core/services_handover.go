package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// Two rules keep requests from failing while tasks of a service are moved, updated or become fewer:
//
//   - An earlier copy goes on until the next one listens too, see [Assignment.silent].
//   - A task is asked to end only a moment after its record says that it gets no more connections, see
//     [Local.tooSoon]. Until then, nodes that have not heard of it may still send some.

const listenWait = 30 * time.Second // how long a task may take to listen as the copy before it does

const headStart = time.Second // how long before a task ends other nodes hear of it

// silent reports whether an earlier copy of the task listens on a port on which this one does not yet.
// A task in a new form may have other ports, so one is enough.
func (a *Assignment) silent() bool {
	if a.Earlier == nil || a.Lends || a.Listens != "" && a.Earlier.Hash != a.Hash {
		return false
	}
	open := portsIn(a.Listens)
	return slices.ContainsFunc(portsIn(a.Earlier.Listens), func(port int) bool { return !slices.Contains(open, port) })
}

// tooSoon reports whether action stops a task to which other nodes may still send connections that
// another task could serve. The wait is part of no grace period, but never longer than that.
func (l *Local) tooSoon(action Action) bool {
	s, ok := action.(Stop)
	if !ok || s.Held.State != runtime.Running || s.Held.Reason == runtime.Paused || s.Held.Health == runtime.Unhealthy {
		return false
	}
	h, k := s.Held, s.Held.Key()
	j, a := l.Jobs[k.Job], l.Slots[k]
	if a == nil || !l.current(k) || j.Removed || j.Stopped || j.Lifecycle().Batch || a.listensOn(&h.Container) == "" && len(j.Spec.UDPPorts()) == 0 {
		return false
	}
	others := j.Spec.Replicas
	if j.Lifecycle().Global {
		others = 2 // the tasks of other nodes
	}
	if j.Wants(k.Slot) && (!a.good() || a.ContainerID == h.ID) {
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
