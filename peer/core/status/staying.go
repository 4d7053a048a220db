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

// ShouldReplace reports whether slot k of j is wanted and runs, but should move to another node or be updated to the job's
// current version.
func ShouldReplace(w *world.World, j *record.Job, k record.SlotKey) bool {
	return w.Wants(j, k.Slot) && shouldReplace(w, j, w.Slots(k))
}

// shouldReplace reports whether the attempt a, which may be nil, runs and is to be moved or updated.
func shouldReplace(w *world.World, j *record.Job, a *record.Assignment) bool {
	return a != nil && a.State == api.Running && (!a.IsCurrent(j) || w.WhyMove(j, a) != nil)
}

// whyStays says why the task of slot k of j has not been moved or updated although it should be, as far as this node knows.
// It returns nil otherwise.
func whyStays(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	a, s := w.Slots(k), w.MemoryOf(k).Stay
	if j.Lifecycle().AtMostOnce && w.Wants(j, k.Slot) && shouldReplace(w, j, a) {
		return reason.New(reason.StaysOnce)
	}

	live := a != nil && a.State.Live()
	outdated := live && !a.IsCurrent(j)
	if live && !outdated && w.Wants(j, k.Slot) {
		if why := cmp.Or(whyDataStays(w, j, a), whyMisplacedStays(w, j, a)); why != nil {
			return why
		}
	}

	if j.Spec.Update.Paused && outdated && w.Wants(j, k.Slot) {
		return reason.New(reason.UpdatePaused, j.Spec.Name)
	}
	if outdated && j.Wants(k.Slot) {
		if why := cmp.Or(w.WhyNoSecret(j), WhyDataApart(w, j, k)); why != nil {
			return reason.New(reason.NotReplaced, why)
		}
	}

	if s.Why == "" || !stayHolds(w, j, a, s) {
		return nil
	}
	if !a.IsCurrent(j) {
		return reason.New(reason.CannotReplace, s.Why)
	}
	return reason.New(reason.CannotMove, s.Why)
}

// WhyDataApart says that the data of slot k of j lie on several nodes, so that none can take it, or returns nil.
func WhyDataApart(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if h := w.DataHolders(j, k); h != nil && len(h.Nodes) == 0 && h.Why.Is(reason.Both) {
		return reason.New(reason.DataApart, h.Why, k)
	}
	return nil
}

// whyReplacedSoon says what another node is doing before it replaces the task of slot k of j, such as pulling the image, or
// for whom this node waits first. It returns nil otherwise.
func whyReplacedSoon(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if s := w.MemoryOf(k).Stay; s.Soon != "" && stayHolds(w, j, w.Slots(k), s) {
		return reason.New(reason.ReplacedSoon, s.Soon)
	}
	if why := w.WhyJobStale(j); why != nil && ShouldReplace(w, j, k) {
		return why
	}
	return nil
}

// stayHolds reports whether s, the result of an earlier auction, still explains why the attempt a stays: neither the
// attempt nor the job has changed since.
func stayHolds(w *world.World, j *record.Job, a *record.Assignment, s world.Stay) bool {
	return shouldReplace(w, j, a) && w.Wants(j, a.Key.Slot) && a.Epoch() == s.Epoch && j.Hash == s.Hash
}

// whyDataStays says why data keeps the attempt a on its node, although that node drains or leaves or a user has moved the
// slot. It returns nil otherwise.
func whyDataStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if why := whyNotMigrated(w, j, a); why != nil {
		return why
	}

	h := w.Holders(j, a.Key)
	if h == nil || !w.Node(a.Owner()).Moving() || !slices.Contains(w.EligibleHolders(h), a.Owner()) {
		return nil
	}
	if h.Sidecar {
		return whySidecarStays(w, j, a)
	}

	of := cmp.Or(h.DataOf, a.Key)
	why := cmp.Or(policy.Moves(w).WhyNotMigratable(jobOf(w, j, of), of), reason.Stored(a.MigrationError, a.MigrationKind))
	if why == nil {
		return nil // its node migrates the volumes, and the task follows them
	}
	if kind := why.Kind(); kind == reason.KindAdvisesMove || kind == reason.KindNoWholeCopy { // better advice than to copy the data by hand
		return reason.New(reason.StaysSince, why)
	}
	return reason.New(reason.DataStays, h.Why, why, of.Job, of)
}

// whyNotMigrated says why the attempt a has not migrated to the node that a user has named, or returns nil.
func whyNotMigrated(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	to := policy.Moves(w).MigratesTo(j, a.Key)
	if to == "" || a.MigrationError == "" || !w.Node(a.Owner()).Up() { // an old error must not hide why the task is lost
		return nil
	}
	return reason.New(reason.NotMigratedYet, w.NameOf(to), a.MigrationError, a.Key, w.NameOf(a.Owner()))
}

// whySidecarStays says that the sidecar a stays on a node that drains or leaves, because data keeps its network owner
// there. It returns nil otherwise.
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

// whyMisplacedStays says that the attempt a stays on a node that its job's constraints exclude, because its data or its
// network owner is there. It returns nil otherwise.
func whyMisplacedStays(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	h := w.Holders(j, a.Key)
	if h == nil || !slices.Contains(h.Nodes, a.Owner()) {
		return nil
	}
	why := w.WhyMisplaced(j, a)
	switch {
	case why == nil:
		return nil
	case h.Sidecar:
		return reason.New(reason.MisplacedSidecar, h.Why, why)
	default:
		return reason.New(reason.MisplacedHolder, h.Why, why)
	}
}

// jobOf returns the job of slot k, which is j or shares a network with it.
func jobOf(w *world.World, j *record.Job, k record.SlotKey) *record.Job {
	if k.Job == j.Spec.Name {
		return j
	}
	return w.Job(k.Job)
}
