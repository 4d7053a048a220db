package status

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// ShouldReplace reports whether the slot is wanted and has a running task that should move to another node or be updated to the job's
// current version.
func ShouldReplace(w *world.World, j *record.Job, k record.SlotKey) bool {
	return w.Wants(j, k.Slot) && shouldReplace(w, j, w.Slots(k))
}

// shouldReplace reports whether the assignment's task is running and should be moved or updated. The assignment may be nil.
func shouldReplace(w *world.World, j *record.Job, a *record.Assignment) bool {
	return a != nil && a.State == api.Running && (!a.IsCurrent(j) || w.WhyMove(j, a) != nil)
}

// whyStays explains why the slot's task has not been moved or updated even though it should be. It returns nil if the task does not need to
// be replaced or this node knows no reason.
func whyStays(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	a, stay := w.Slots(k), w.MemoryOf(k).Stay
	if j.Lifecycle().AtMostOnce && w.Wants(j, k.Slot) && shouldReplace(w, j, a) {
		return reason.New(reason.StaysAtMostOnce)
	}

	// An up-to-date task may be held on its node by data or by the task whose network it joins.
	live := a != nil && a.State.Live()
	outdated := live && !a.IsCurrent(j)
	if live && !outdated && w.Wants(j, k.Slot) {
		if why := cmp.Or(whyDataStays(w, j, a), whyMisplacedStays(w, j, a)); why != nil {
			return why
		}
	}

	// An outdated task may be waiting for a paused update, a missing secret, or data that is split across nodes.
	if j.Spec.Update.Paused && outdated && w.Wants(j, k.Slot) {
		return reason.New(reason.UpdatePaused, j.Spec.Name)
	}
	if outdated && j.Wants(k.Slot) {
		if why := cmp.Or(w.WhyNoSecret(j), WhyDataSplit(w, j, k)); why != nil {
			return reason.New(reason.NotReplaced, why)
		}
	}

	// Otherwise report the result of the last auction, if it still applies.
	if stay.Why == "" || !stayStillApplies(w, j, a, stay) {
		return nil
	}
	if !a.IsCurrent(j) {
		return reason.New(reason.CannotReplace, stay.Why)
	}
	return reason.New(reason.CannotMove, stay.Why)
}

// WhyDataSplit returns a reason if the slot's data is split across several nodes, so that no node can run the slot. Otherwise it returns
// nil.
func WhyDataSplit(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if h := w.DataHolders(j, k); h != nil && len(h.Nodes) == 0 && h.Why.Is(reason.JoinedByComma) {
		return reason.New(reason.DataSplit, h.Why, k)
	}
	return nil
}

// whyReplacementWaits explains what the replacement of the slot's task is waiting for. Either another node is still preparing, for example
// by pulling the image, or this node must first catch up with other nodes. It returns nil if neither applies.
func whyReplacementWaits(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if s := w.MemoryOf(k).Stay; s.Soon != "" && stayStillApplies(w, j, w.Slots(k), s) {
		return reason.New(reason.ReplacedSoon, s.Soon)
	}
	if why := w.WhyJobStale(j); why != nil && ShouldReplace(w, j, k) {
		return why
	}
	return nil
}

// stayStillApplies reports whether the result of an earlier auction still explains why the task stays on its node. The task must still need
// replacing, and neither the assignment nor the job may have changed since the auction.
func stayStillApplies(w *world.World, j *record.Job, a *record.Assignment, s world.Stay) bool {
	return shouldReplace(w, j, a) && w.Wants(j, a.Key.Slot) && a.Epoch() == s.Epoch && j.Hash == s.Hash
}

// whyDataStays explains why data keeps the task on its node, even though the node is draining or leaving or a user has moved the slot. It
// returns nil if data does not block a move.
func whyDataStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if why := whyNotMigrated(w, j, a); why != nil {
		return why
	}

	holders := w.Holders(j, a.Key)
	if holders == nil || !w.Node(a.Owner()).IsEvacuating() || !slices.Contains(w.EligibleHolders(holders), a.Owner()) {
		return nil
	}
	if holders.Sidecar {
		return whySidecarStays(w, j, a)
	}

	// The data may belong to another slot that shares this task's network.
	dataSlot := cmp.Or(holders.DataOf, a.Key)
	why := cmp.Or(policy.Moves(w).WhyNotMigratable(jobOf(w, j, dataSlot), dataSlot), reason.Stored(a.MigrationError, a.MigrationKind))
	if why == nil {
		return nil // its node migrates the volumes, and the task follows them
	}

	// These reasons already contain better advice than copying the data by hand.
	if kind := why.Kind(); kind == reason.KindAdvisesMove || kind == reason.KindNoWholeCopy {
		return reason.New(reason.CannotMoveBecause, why)
	}
	return reason.New(reason.DataStays, holders.Why, why, dataSlot.Job, dataSlot)
}

// whyNotMigrated returns the error that keeps the task's data from migrating to the node that a user has chosen, or nil. It ignores the
// error while the task's node is down, so that an old error does not hide why the task is lost.
func whyNotMigrated(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	target := policy.Moves(w).MigratesTo(j, a.Key)
	if target == "" || a.MigrationError == "" || !w.Node(a.Owner()).Up() {
		return nil
	}
	return reason.New(reason.NotMigratedYet, w.NameOf(target), a.MigrationError, a.Key, w.NameOf(a.Owner()))
}

// whySidecarStays returns a reason if a sidecar cannot leave a draining or leaving node because data holds its network owner there. The
// network owner is the task whose network the sidecar joins. Otherwise it returns nil.
func whySidecarStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	owner := w.Job(j.Spec.NetworkOf())
	if owner == nil || owner.Spec.NetworkOf() != "" {
		return nil
	}

	slot := owner.NetworkSlot(a.Key.Slot)
	ownerAttempt := w.Slots(slot)
	if ownerAttempt == nil || ownerAttempt.Owner() != a.Owner() || whyDataStays(w, owner, ownerAttempt) == nil {
		return nil
	}
	return reason.New(reason.SidecarStays, slot)
}

// whyMisplacedStays returns a reason if the task stays on a node that violates its job's constraints, because that node has its data or the
// task whose network it joins. Otherwise it returns nil.
func whyMisplacedStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	holders := w.Holders(j, a.Key)
	if holders == nil || !slices.Contains(holders.Nodes, a.Owner()) {
		return nil
	}

	why := w.WhyMisplaced(j, a)
	switch {
	case why == nil:
		return nil
	case holders.Sidecar:
		return reason.New(reason.MisplacedSidecar, holders.Why, why)
	default:
		return reason.New(reason.MisplacedHolder, holders.Why, why)
	}
}

// jobOf returns the job that the slot belongs to. This is either the given job or a job that shares its network.
func jobOf(w *world.World, j *record.Job, k record.SlotKey) *record.Job {
	if k.Job == j.Spec.Name {
		return j
	}
	return w.Job(k.Job)
}
