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

// ShouldReplace reports whether the slot is wanted and has a running task that should move to another node or be
// updated to the job's current version.
func ShouldReplace(w *world.World, job *record.Job, key record.SlotKey) bool {
	return w.Wants(job, key.Slot) && shouldReplace(w, job, w.AssignmentOf(key))
}

// shouldReplace reports whether the assignment's task is running and should be moved or updated. The assignment may be
// nil.
func shouldReplace(w *world.World, job *record.Job, attempt *record.Assignment) bool {
	if attempt == nil || attempt.State != api.Running {
		return false
	}
	return !attempt.IsCurrent(job) || w.WhyMove(job, attempt) != nil
}

// whyStays explains why the slot's task has not been moved or updated even though it should be. It returns nil if the
// task does not need to be replaced or this node knows no reason.
func whyStays(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	attempt := w.AssignmentOf(key)
	if attempt == nil || !attempt.State.Live() {
		return nil
	}
	if job.Lifecycle().AtMostOnce && ShouldReplace(w, job, key) {
		return reason.New(reason.StaysAtMostOnce)
	}

	if attempt.IsCurrent(job) {
		return whyNotMoved(w, job, key, attempt)
	}
	return whyNotUpdated(w, job, key, attempt)
}

// whyNotMoved returns a reason if an up-to-date task should leave its node but cannot, or nil.
func whyNotMoved(w *world.World, job *record.Job, key record.SlotKey, attempt *record.Assignment) *reason.Reason {
	// The task may be held on its node by data or by the task whose network it joins.
	if w.Wants(job, key.Slot) {
		if why := whyDataStays(w, job, attempt); why != nil {
			return why
		}
		if why := whyMisplacedStays(w, job, attempt); why != nil {
			return why
		}
	}

	lastAuction := w.MemoryOf(key).Stay
	if lastAuction.Why != "" && stayStillApplies(w, job, attempt, lastAuction) {
		return reason.New(reason.CannotMove, lastAuction.Why)
	}
	return nil
}

// whyNotUpdated explains why an outdated task has not been replaced. It returns nil if this node knows no reason.
func whyNotUpdated(w *world.World, job *record.Job, key record.SlotKey, attempt *record.Assignment) *reason.Reason {
	if job.Spec.Update.Paused && w.Wants(job, key.Slot) {
		return reason.New(reason.UpdatePaused, job.Spec.Name)
	}

	if job.Wants(key.Slot) {
		if why := w.WhyNoSecret(job); why != nil {
			return reason.New(reason.NotReplaced, why)
		}
		if why := WhyDataSplit(w, job, key); why != nil {
			return reason.New(reason.NotReplaced, why)
		}
	}

	lastAuction := w.MemoryOf(key).Stay
	if lastAuction.Why != "" && stayStillApplies(w, job, attempt, lastAuction) {
		return reason.New(reason.CannotReplace, lastAuction.Why)
	}
	return nil
}

// WhyDataSplit returns a reason if the slot's data is split across several nodes, so that no node can run the slot.
// Otherwise it returns nil.
func WhyDataSplit(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	holders := w.DataHolders(job, key)
	if holders == nil || len(holders.Nodes) > 0 {
		return nil
	}

	// No node can run the slot. Split data is the cause only if the explanation lists several locations.
	if holders.Why.Is(reason.JoinedByComma) {
		return reason.New(reason.DataSplit, holders.Why, key)
	}
	return nil
}

// whyReplacementWaits explains what the replacement of the slot's task is waiting for, or returns nil.
func whyReplacementWaits(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	// Another node may still be preparing, for example by pulling the image.
	lastAuction := w.MemoryOf(key).Stay
	preparation := lastAuction.Preparation
	if preparation != "" && stayStillApplies(w, job, w.AssignmentOf(key), lastAuction) {
		return reason.New(reason.ReplacedSoon, preparation)
	}

	// This node may have to catch up with other nodes first.
	whyStale := w.WhyJobStale(job)
	if whyStale != nil && ShouldReplace(w, job, key) {
		return whyStale
	}
	return nil
}

// stayStillApplies reports whether the result of an earlier auction still explains why the task stays on its node. The
// task must still need replacing, and neither the assignment nor the job may have changed since the auction.
func stayStillApplies(w *world.World, job *record.Job, attempt *record.Assignment, stay world.Stay) bool {
	if !shouldReplace(w, job, attempt) || !w.Wants(job, attempt.Key.Slot) {
		return false
	}
	return attempt.Epoch() == stay.Epoch && job.Hash == stay.Hash
}

// whyDataStays explains why data keeps the task on its node, even though the node is draining or leaving or a user has
// moved the slot. It returns nil if data does not block a move.
func whyDataStays(w *world.World, job *record.Job, attempt *record.Assignment) *reason.Reason {
	if why := whyNotMigrated(w, job, attempt); why != nil {
		return why
	}
	if !w.Node(attempt.Owner()).IsEvacuating() {
		return nil
	}

	holders := w.Holders(job, attempt.Key)
	tiedToOwner := holders != nil && slices.Contains(w.EligibleHolders(holders), attempt.Owner())
	if !tiedToOwner {
		return nil
	}

	if holders.Sidecar {
		return whySidecarStays(w, job, attempt)
	}
	return whyDataCannotDrain(w, job, attempt, holders)
}

// whyDataCannotDrain returns a reason, with advice, if the task's data cannot migrate off its node. Otherwise it
// returns nil.
func whyDataCannotDrain(w *world.World, job *record.Job, attempt *record.Assignment, holders *world.Holders) *reason.Reason {
	// The data may belong to another slot that shares this task's network.
	dataSlot := cmp.Or(holders.DataOf, attempt.Key)
	dataJob := jobOf(w, job, dataSlot)

	why := policy.Moves(w).WhyNotMigratable(dataJob, dataSlot)
	if why == nil {
		if attempt.MigrationError == "" {
			return nil // the node migrates the volumes, and the task follows them
		}
		why = reason.Stored(attempt.MigrationError, attempt.MigrationKind)
	}

	switch why.Kind() {
	case reason.KindAdvisesMove, reason.KindNoWholeCopy:
		// These reasons already contain better advice than copying the data by hand.
		return reason.New(reason.CannotMoveBecause, why)
	default:
		return reason.New(reason.DataStays, holders.Why, why, dataSlot.Job, dataSlot)
	}
}

// whyNotMigrated returns the error that keeps the task's data from migrating to the node that a user has chosen, or nil.
func whyNotMigrated(w *world.World, job *record.Job, attempt *record.Assignment) *reason.Reason {
	target := policy.Moves(w).MigratesTo(job, attempt.Key)
	if target == "" || attempt.MigrationError == "" {
		return nil
	}

	source := attempt.Owner()
	if !w.Node(source).Up() {
		return nil // an old error must not hide why the task is lost
	}
	return reason.New(reason.NotMigratedYet, w.NameOf(target), attempt.MigrationError, attempt.Key, w.NameOf(source))
}

// whySidecarStays returns a reason if a sidecar cannot leave its node, because data holds its network owner there.
// The network owner is the task whose network the sidecar joins.
func whySidecarStays(w *world.World, sidecar *record.Job, attempt *record.Assignment) *reason.Reason {
	ownerJob := w.Job(sidecar.Spec.NetworkOf())
	if ownerJob == nil {
		return nil
	}
	if ownerJob.Spec.NetworkOf() != "" {
		return nil // do not follow a chain of sidecars
	}

	ownerKey := ownerJob.NetworkSlot(attempt.Key.Slot)
	ownerAttempt := w.AssignmentOf(ownerKey)
	onSameNode := ownerAttempt != nil && ownerAttempt.Owner() == attempt.Owner()
	if onSameNode && whyDataStays(w, ownerJob, ownerAttempt) != nil {
		return reason.New(reason.SidecarStays, ownerKey)
	}
	return nil
}

// whyMisplacedStays returns a reason if the task stays on a node that violates its job's constraints, because that node
// has its data or the task whose network it joins. Otherwise it returns nil.
func whyMisplacedStays(w *world.World, job *record.Job, attempt *record.Assignment) *reason.Reason {
	holders := w.Holders(job, attempt.Key)
	if holders == nil || !slices.Contains(holders.Nodes, attempt.Owner()) {
		return nil
	}

	violation := w.WhyMisplaced(job, attempt)
	if violation == nil {
		return nil
	}
	if holders.Sidecar {
		return reason.New(reason.MisplacedSidecar, holders.Why, violation)
	}
	return reason.New(reason.MisplacedHolder, holders.Why, violation)
}

// jobOf returns the job that the slot belongs to. This is either the given job or a job that shares its network.
func jobOf(w *world.World, job *record.Job, key record.SlotKey) *record.Job {
	if key.Job == job.Spec.Name {
		return job
	}
	return w.Job(key.Job)
}
