package autoscale

// This file tells the CPU use of a start from that of work.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	// warmUp is how long a new task's CPU use may come from starting, and not from its work.
	warmUp = 30 * time.Second
	// maxPortWait is the age at which a task that does not listen is taken for a worker with an unused port.
	maxPortWait = 5 * time.Minute
	// overloadLasts is how long the last use of an overloaded task counts after the task has failed.
	overloadLasts = 30 * time.Second
)

// isAtWork reports whether a task's CPU use comes from its work.
func isAtWork(task instance, current sample, past *slotHistory) bool {
	// Another warm-up after each failure would hide the overload that causes the failures.
	served := current.Age - current.listenedAt
	mayBeOverloaded := !past.keptUp || current.HasBacklog || !task.healthy && served >= warmUp
	if resumesWork(task, current, past) && mayBeOverloaded {
		return true
	}

	switch {
	case !task.healthy:
		return false
	case current.wasIdle: // the start is over, even if a declared port never opens
		return served >= warmUp
	case current.awaitsPort:
		return current.Age >= maxPortWait+task.startPeriod
	case current.HasBacklog: // a generous start period must not keep clients waiting
		return served >= warmUp
	case task.isCheckedWorker && !current.HasClients: // an added worker is never idle, so a successful check ends its start period
		return served >= warmUp
	}
	return served >= warmUp+task.startPeriod
}

// resumesWork reports whether a task has clients again after a failure in its slot.
func resumesWork(task instance, current sample, past *slotHistory) bool {
	return (task.hasFailed || task.recovers) && past.wasHealthy && current.HasClients
}

// listensAsDeclared reports whether one of the TCP ports that the spec declares is open, or it declares none.
func listensAsDeclared(spec *api.Job, openPorts string) bool {
	open := record.ParsePorts(openPorts)
	var isOpen []bool
	for _, port := range spec.Ports {
		if record.IsTCP(port) {
			isOpen = append(isOpen, slices.Contains(open, record.ContainerPortOf(port)))
		}
	}
	for _, domain := range spec.Domains {
		if domain.ReachesTasks() {
			isOpen = append(isOpen, record.DomainTarget(domain, 0, open) != 0)
		}
	}
	return len(isOpen) == 0 || slices.Contains(isOpen, true)
}

// isCheckedWorker reports whether the task passes a health check, and its job has no port or domain. A server's check often passes
// as soon as it listens, which says little about the rest of its start. An open port proves nothing, since workers serve metrics too.
func isCheckedWorker(spec *api.Job, task *record.Assignment) bool {
	isServer := len(spec.Ports) > 0 || len(spec.Domains) > 0
	return !isServer && task.Health == runtime.Healthy
}

// hasFailed reports whether the slot's task has turned unhealthy, or is or was restarted after a failure.
func hasFailed(task *record.Assignment) bool {
	return task.TurnedUnhealthy() || task.RestartPending() || task.Restarts > 0 || task.Failures > 0
}

// A slotHistory is what a node has seen of the tasks of one slot and version. It outlasts their restarts.
type slotHistory struct {
	hash       string
	wasHealthy bool
	keptUp     bool // its use was not high when it last showed the demand, so a restart has another cause

	overload   api.CPUs // the last use that showed the demand, if it was high and came from clients
	overloadAt time.Time
}

// followSlots updates the history of each wanted slot from its record, and forgets the other slots.
func (m *meter) followSlots(w *world.World, job *record.Job) {
	previous := m.slots
	m.slots = map[int]*slotHistory{}
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil {
			continue
		}

		past := previous[slot]
		if past == nil || past.hash != task.Hash {
			past = &slotHistory{hash: task.Hash}
		}
		past.wasHealthy = past.wasHealthy || task.CanServe(job) || task.TurnedUnhealthy()
		m.slots[slot] = past
	}
}

// showsDemand reports whether clients could reach the task for the whole period of its sample.
func showsDemand(task instance, current sample) bool {
	return task.healthy && !current.awaitsPort && current.Age-current.listenedAt >= Interval
}

// noteDemand remembers whether clients are overloading the slot's task.
func (h *slotHistory) noteDemand(job *record.Job, task instance, current sample) {
	if h.keptUp && !current.HasBacklog && !isAtWork(task, current, h) {
		return // the use comes from a start
	}

	h.keptUp = float64(current.use) <= highUse(job)
	h.overload = 0
	if current.HasClients && !h.keptUp {
		h.overload = current.use
		h.overloadAt = current.receivedAt
	}
}

// overloadsOfFailedTasks returns the last use of the slots whose tasks have just failed under overload. Such tasks
// restart in turn and use no CPU meanwhile, so the total might never be high in two rounds in a row.
func (m *meter) overloadsOfFailedTasks(w *world.World, job *record.Job) map[int]api.CPUs {
	overloads := map[int]api.CPUs{}
	for slot, past := range m.slots {
		isRecent := w.Now.Sub(past.overloadAt).Abs() <= overloadLasts
		if past.overload > 0 && isRecent && hasFailed(w.AssignmentOf(job.Slot(slot))) {
			overloads[slot] = past.overload
		}
	}
	return overloads
}
