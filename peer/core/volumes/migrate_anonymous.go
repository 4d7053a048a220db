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
	maxFailedTransfers = 3                // after so many failed transfers, a task that has to leave does so without its anonymous volumes
	arriveTime         = 30 * time.Second // how long a task that has stopped for a move counts as being on its way
)

// anonymousIn returns the subset of the slots whose anonymous volumes this node must send when they move.
func (m *Manager) anonymousIn(w *world.World, slots []record.SlotKey) (out []record.SlotKey) {
	for _, k := range slots {
		if set := policy.Anonymous(w).Following(m.jobOf(k), k); set != nil && set.Node == m.self {
			out = append(out, k)
		}
	}
	return out
}

// jobOf returns the version of the job that the slot should run, or nil.
func (m *Manager) jobOf(k record.SlotKey) *record.Job { return m.index.Jobs[k.Job].ForSlot(k.Slot) }

// anonymousMigrations lists the migrations needed for anonymous volumes on this node. It skips slots that are part of the given migrations
// of named volumes, which carry anonymous volumes along. If a task no longer has to move, it clears the errors recorded by earlier
// attempts.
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
		case policy.Anonymous(w).Following(j, k) != nil && !policy.Moves(w).IsRunningAtMostOnce(j, k):
			a.VolumeGroup = policy.Moves(w).GroupFrom([]record.SlotKey{k}, m.engine)
			out = append(out, a)
		}
	}
	return out
}

// migrationOf reports whether the slot's anonymous volumes should leave this node. The returned action has only its target set, which is
// empty if an auction should choose.
func (m *Manager) migrationOf(w *world.World, j *record.Job, k record.SlotKey, set *record.AnonymousSet) (action.Migrate, bool) {
	target, mustLeave := policy.Anonymous(w).MustLeave(j, k, set)
	switch {
	case target != "": // the slot is tied to another node
		return action.Migrate{To: target, Forced: true}, true
	case w.Holders(j, k) != nil: // the volumes move only together with the slot's other data
		return action.Migrate{}, false
	case set.MoveTo != "": // a user requested the move
		return action.Migrate{To: set.MoveTo}, true
	}
	return action.Migrate{}, mustLeave || m.cannotRun(w, j, k, set)
}

// cannotRun reports whether the slot needs a new task that this node cannot start, so that its anonymous volumes should move elsewhere.
func (m *Manager) cannotRun(w *world.World, j *record.Job, k record.SlotKey, set *record.AnonymousSet) bool {
	a := w.Slots(k)
	unserved := w.Condition(j, k) == world.Unserved
	outdated := a != nil && a.State.Live() && !a.IsCurrent(j) && !j.Spec.Update.Paused
	if !w.Wants(j, k.Slot) || !unserved && !outdated {
		return false
	}

	// A start may fail for a local reason, such as a port in use by another program, so move once, after the second failure. If it fails on
	// the next node too, the job is at fault and its data should not keep moving. A volume that the image declares with VOLUME may be too
	// large to move on suspicion.
	failsHere := unserved && a != nil && a.Owner() == m.self && a.State == api.Failed && a.StartedAt.IsZero()
	if failsHere && a.Failures == 2 && !set.HasDeclared() {
		return true
	}

	refusal := m.host.Refusal(j, k.Slot, w.Now)
	lasting := []string{bidding.CodeNoRoom, bidding.CodePortTaken, bidding.CodeNotAllowed, bidding.CodeNoAddress, bidding.CodeNoPlatform}
	return refusal != nil && slices.Contains(lasting, refusal.Code)
}

// hasTurn reports whether the migration may start, given the actions already begun in this tick. Migrating only anonymous volumes takes the
// place of a rolling move, so it interrupts at most max_parallel tasks of a job at a time.
func (m *Manager) hasTurn(w *world.World, a action.Migrate, begun []action.Action) bool {
	if len(a.Volumes) > 0 || a.To != "" {
		return true
	}

	for _, k := range a.Anonymous {
		j, moving := m.index.Jobs[k.Job], 0
		for i := range w.Wanted(j) {
			other := j.Slot(i)
			if !slices.Contains(a.Slots, other) && (m.isSending(other, begun) || isStartingOrMoving(w, other, k)) {
				moving++
			}
		}
		if moving >= max(1, j.Spec.MaxParallel) && w.IsActiveOn(k, m.engine) {
			return false
		}
	}
	return true
}

// isSending reports whether this node is sending the slot's anonymous volumes, or is about to because of an action begun in this tick.
func (m *Manager) isSending(k record.SlotKey, begun []action.Action) bool {
	if state := m.migrations[action.AnonymousKey(k)]; state != nil && state.flow != nil {
		return true
	}
	return slices.ContainsFunc(begun, func(a action.Action) bool { return slices.Contains(a.(action.Migrate).Anonymous, k) })
}

// isStartingOrMoving reports whether a slot's task is moving or starting, in which case the waiting slot must not be interrupted yet. If
// both migrate from different nodes, the lower slot goes first.
func isStartingOrMoving(w *world.World, k, waiting record.SlotKey) bool {
	a := w.Slots(k)
	switch {
	case a == nil || a.Over || !w.Node(a.Owner()).Up():
		return false
	case a.State == api.Stopped: // a task that stopped recently may be about to start on its new node
		return w.Now.Sub(w.Changed(k)) < arriveTime
	case a.State == api.Running:
		return a.Health == runtime.HealthStarting || a.Migration != "" && k.Slot < waiting.Slot
	}
	return !a.State.Final() && !a.RestartPending()
}

// A transferError marks a failure to transfer anonymous volumes, as opposed to a failure to find a node for their task.
type transferError struct{ error }

func (e transferError) Unwrap() error { return e.error }

// asObstacle classifies an error that prevents a migration from starting. If the migration has only anonymous volumes, the error is wrapped
// in an [transferError], which counts toward abandoning them. It is not wrapped while an at-most-once task uses the volumes, because that
// obstacle disappears when the task exits.
func (m *Manager) asObstacle(a action.Migrate, err error, now time.Time) error {
	w := m.host.World(now)
	isTemporary := slices.ContainsFunc(a.Slots, func(k record.SlotKey) bool { return policy.Moves(w).IsRunningAtMostOnce(m.jobOf(k), k) })
	if len(a.Volumes) > 0 || isTemporary {
		return err
	}
	return transferError{err}
}

// noteTransferError stores a migration's error in the records of its anonymous volumes. If the transfer itself keeps failing, it lets the
// tasks move without those volumes, unless a user chose the target.
func (m *Manager) noteTransferError(a action.Migrate, state *migration, err error, now time.Time) {
	unsent := errors.As(err, new(transferError))
	if unsent {
		state.unsent++
	}

	isPermanent := unsent && errors.As(err, new(runtime.HiddenError))
	if state.tries <= 1 && !isPermanent { // a single failure may be transient
		return
	}

	givesUp := (isPermanent || state.unsent >= maxFailedTransfers) && (a.To == "" || a.Forced)
	for _, k := range a.Anonymous {
		w, j := m.host.World(now), m.jobOf(k)
		own := w.AnonymousOf(j, k)
		if own == nil {
			continue
		}

		// A task that merely lacks capacity here waits, rather than abandon a volume that its image declares with VOLUME.
		_, mustLeave := policy.Anonymous(w).MustLeave(j, k, own)
		mayLeave := mustLeave || len(a.Volumes) > 0 || !own.HasDeclared()
		m.updateAnonymous(k, now, func(set *record.AnonymousSet) {
			set.Error = reason.Cut(reason.FromError(err).String(), maxStatusText)
			set.GivenUp = givesUp && mayLeave
		})
	}
}

// updateAnonymous applies a change to the record of a slot's anonymous volumes, if this node stores them. It writes the record only if
// Error or GivenUp has changed.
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
