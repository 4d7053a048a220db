package volumes

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file decides when anonymous volumes migrate, and when this node gives that up. migrate_anonymous_flow.go sends them.

const (
	maxUnsent  = 3                // after so many failed transfers, a task that has to leave does so without its anonymous volumes
	arriveTime = 30 * time.Second // how long a task that has stopped for a move counts as being on its way
)

// anonymousIn lists those of the slots whose anonymous volumes this node has to send along.
func (m *Manager) anonymousIn(w *world.World, slots []record.SlotKey) (out []record.SlotKey) {
	for _, k := range slots {
		if set := policy.Anonymous(w).Following(m.jobOf(k), k); set != nil && set.Node == m.self {
			out = append(out, k)
		}
	}
	return out
}

// jobOf returns the version of its job that slot k should run, or nil.
func (m *Manager) jobOf(k record.SlotKey) *record.Job { return m.index.Jobs[k.Job].ForSlot(k.Slot) }

// anonymousMigrations lists the migrations that anonymous volumes on this node call for. Those of the slots in named, the migrations of
// named volumes, go with these. For a task that may stay after all, it clears what earlier tries have recorded.
func (m *Manager) anonymousMigrations(w *world.World, named []action.Migrate) (out []action.Migrate) {
	for _, k := range policy.Anonymous(w).SlotsOn(m.self) {
		j := m.jobOf(k)
		set := w.AnonymousOf(j, k)
		if w.Stale != nil || slices.ContainsFunc(named, func(a action.Migrate) bool { return slices.Contains(a.Slots, k) }) {
			continue
		}

		a, wanted := m.migrationOf(w, j, k, set)
		switch {
		case !wanted:
			m.updateAnonymous(k, w.Now, func(set *record.AnonymousSet) {
				set.Error = ""
				set.GivenUp = false
			})
		case policy.Anonymous(w).Following(j, k) != nil && !policy.Moves(w).IsInOnlyRun(j, k):
			a.VolumeGroup = policy.Moves(w).GroupFrom([]record.SlotKey{k}, m.engine)
			out = append(out, a)
		}
	}
	return out
}

// migrationOf reports whether set, the anonymous volumes of slot k of j, should leave this node, and returns where to.
func (m *Manager) migrationOf(w *world.World, j *record.Job, k record.SlotKey, set *record.AnonymousSet) (action.Migrate, bool) {
	to, must := policy.Anonymous(w).MustLeave(j, k, set)
	switch {
	case to != "":
		return action.Migrate{To: to, Forced: true}, true
	case w.Holders(j, k) != nil:
		return action.Migrate{}, false
	case set.MoveTo != "":
		return action.Migrate{To: set.MoveTo}, true
	}
	return action.Migrate{}, must || m.cannotRun(w, j, k, set)
}

// cannotRun reports whether slot k of j needs a new attempt that this node, which has its anonymous volumes set, cannot give it.
func (m *Manager) cannotRun(w *world.World, j *record.Job, k record.SlotKey, set *record.AnonymousSet) bool {
	a := w.Slots(k)
	unserved := w.Condition(j, k) == world.Unserved
	outdated := a != nil && a.State.Live() && !a.IsCurrent(j) && !j.Spec.Update.Paused
	if !w.Wants(j, k.Slot) || !unserved && !outdated {
		return false
	}

	// A start may fail for a cause on this node, such as a port that another program has. If it fails on the next node too, the job is at
	// fault, and its data should not wander through the cluster. Those of a VOLUME can be too large to move on suspicion.
	failsHere := unserved && a != nil && a.Owner() == m.self && a.State == api.Failed && a.StartedAt.IsZero()
	if failsHere && a.Failures == 2 && !set.HasDeclared() {
		return true
	}

	refusal := m.host.Refusal(j, k.Slot, w.Now)
	lasting := []string{bidding.CodeNoRoom, bidding.CodePortTaken, bidding.CodeNotAllowed, bidding.CodeNoAddress, bidding.CodeNoPlatform}
	return refusal != nil && slices.Contains(lasting, refusal.Code)
}

// hasTurn reports whether migration a may start, given the actions already begun in this tick. A migration of only anonymous volumes
// replaces a rolling move, so it interrupts at most max_parallel tasks of a job at a time.
func (m *Manager) hasTurn(w *world.World, a action.Migrate, begun []action.Action) bool {
	if len(a.Volumes) > 0 || a.To != "" {
		return true
	}

	for _, k := range a.Anonymous {
		j, moving := m.index.Jobs[k.Job], 0
		for i := range w.Wanted(j) {
			other := j.Slot(i)
			if !slices.Contains(a.Slots, other) && (m.isSending(other, begun) || isInMotion(w, other, k)) {
				moving++
			}
		}
		if moving >= max(1, j.Spec.MaxParallel) && w.IsActiveOn(k, m.engine) {
			return false
		}
	}
	return true
}

// isSending reports whether this node is sending the anonymous volumes of slot k, or begins to with one of the actions.
func (m *Manager) isSending(k record.SlotKey, begun []action.Action) bool {
	if t := m.migrations[action.AnonymousKey(k)]; t != nil && t.flow != nil {
		return true
	}
	return slices.ContainsFunc(begun, func(a action.Action) bool { return slices.Contains(a.(action.Migrate).Anonymous, k) })
}

// isInMotion reports whether slot k is moving or starting, in which case the waiting slot must not be interrupted yet. If both migrate
// from different nodes, the lower slot goes first.
func isInMotion(w *world.World, k, waiting record.SlotKey) bool {
	a := w.Slots(k)
	switch {
	case a == nil || a.Over || !w.Node(a.Owner()).Up():
		return false
	case a.State == api.Stopped:
		return w.Now.Sub(w.Changed(k)) < arriveTime
	case a.State == api.Running:
		return a.Health == runtime.HealthStarting || a.Migration != "" && k.Slot < waiting.Slot
	}
	return !a.State.Final() && !a.RestartPending()
}

// An unsentError says that anonymous volumes could not be sent, as opposed to there being no node that takes their task.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// asObstacle wraps err, which prevents migration a from starting, in an [unsentError] if a has only anonymous volumes. It leaves err
// unwrapped while a task that runs at most once uses them, since that obstacle goes away when the task exits.
func (m *Manager) asObstacle(a action.Migrate, err error, now time.Time) error {
	w := m.host.World(now)
	passes := slices.ContainsFunc(a.Slots, func(k record.SlotKey) bool { return policy.Moves(w).IsInOnlyRun(m.jobOf(k), k) })
	if len(a.Volumes) > 0 || passes {
		return err
	}
	return unsentError{err}
}

// noteUnsent records in the sets of the migration a why its last try has failed with err. If the transfer itself keeps failing, it lets
// the tasks leave without them, unless a user has named their node.
func (m *Manager) noteUnsent(a action.Migrate, t *migration, err error, now time.Time) {
	unsent := errors.As(err, new(unsentError))
	if unsent {
		t.unsent++
	}

	hopeless := unsent && errors.As(err, new(runtime.HiddenError))
	if t.tries <= 1 && !hopeless { // a single failure may be transient
		return
	}

	givesUp := (hopeless || t.unsent >= maxUnsent) && (a.To == "" || a.Forced)
	for _, k := range a.Anonymous {
		w, j := m.host.World(now), m.jobOf(k)
		own := w.AnonymousOf(j, k)
		if own == nil {
			continue
		}

		// A task that only lacks capacity here rather waits than leaves the data of a VOLUME.
		_, must := policy.Anonymous(w).MustLeave(j, k, own)
		mayLeave := must || len(a.Volumes) > 0 || !own.HasDeclared()
		m.updateAnonymous(k, now, func(set *record.AnonymousSet) {
			set.Error = reason.Cut(reason.FromError(err).String(), maxStatusText)
			set.GivenUp = givesUp && mayLeave
		})
	}
}

// updateAnonymous applies change to this node's record of the anonymous volumes of slot k, and writes it if Error or GivenUp differ.
func (m *Manager) updateAnonymous(k record.SlotKey, now time.Time, change func(*record.AnonymousSet)) {
	old := m.index.Anonymous[k.Pin()]
	if !old.Exists() || old.Node != m.self {
		return
	}

	next := *old
	change(&next)
	if next.Error == old.Error && next.GivenUp == old.GivenUp {
		return
	}

	next.Stamp = m.writer.Next(old.Stamp)
	m.host.Put(next.Record, now)
}
