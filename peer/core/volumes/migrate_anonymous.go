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

// maxFailedTransfers is after how many failed transfers a task that has to leave does so without its anonymous volumes.
const maxFailedTransfers = 3

// anonymousIn returns the subset of the slots whose anonymous volumes this node must send when they move.
func (p *Planner) anonymousIn(w *world.World, slots []record.SlotKey) (out []record.SlotKey) {
	for _, key := range slots {
		if set := policy.Anonymous(w).VolumesToSendAhead(p.jobOf(key), key); set != nil && set.Node == p.self {
			out = append(out, key)
		}
	}
	return out
}

// jobOf returns the version of the job that the slot should run, or nil.
func (p *Planner) jobOf(k record.SlotKey) *record.Job {
	return p.index.Job(k.Job).VersionForSlot(k.Slot)
}

// anonymousMigrations lists the migrations needed for anonymous volumes on this node. It skips the slots in the given
// migrations of named volumes, which carry anonymous volumes along.
func (p *Planner) anonymousMigrations(w *world.World, named []action.Migrate) (moves []action.Migrate) {
	if w.Stale != nil {
		return nil
	}

	for _, key := range policy.Anonymous(w).SlotsOn(p.self) {
		if includesSlot(named, key) {
			continue
		}

		job := p.jobOf(key)
		move, wanted := p.anonymousMigrationFor(w, job, key, w.MountedAnonymous(job, key))
		if !wanted {
			p.setTransferStatus(key, transferStatus{}, w.Now) // clear the errors of earlier attempts
			continue
		}

		if policy.Anonymous(w).VolumesToSendAhead(job, key) == nil {
			continue // the volumes do not follow the task
		}
		if policy.Moves(w).IsRunningAtMostOnce(job, key) {
			continue // the task must not be interrupted
		}

		leftEngine := p.engine
		if OnEngineOf(w, move.To, p.self) {
			leftEngine = "" // named volumes stay where they are, and so do their other tasks
		}
		move.VolumeGroup = policy.Moves(w).GroupFrom([]record.SlotKey{key}, leftEngine)
		moves = append(moves, move)
	}
	return moves
}

// includesSlot reports whether any of the migrations moves the slot.
func includesSlot(moves []action.Migrate, key record.SlotKey) bool {
	return slices.ContainsFunc(moves, func(move action.Migrate) bool { return slices.Contains(move.Slots, key) })
}

// anonymousMigrationFor decides whether a task's anonymous volumes should leave this node, and where they should go.
// The caller adds the tasks and volumes to the returned action. An empty target means any suitable node.
func (p *Planner) anonymousMigrationFor(
	w *world.World, job *record.Job, key record.SlotKey, set *record.AnonymousSet,
) (action.Migrate, bool) {
	requiredNode, mustLeave := policy.Anonymous(w).MustLeave(job, key, set)
	if requiredNode != "" {
		canRunHere := slices.Contains(w.Holders(job, key).Nodes, p.self)
		return action.Migrate{To: requiredNode, Forced: !canRunHere}, true
	}
	if w.Holders(job, key) != nil {
		return action.Migrate{}, false // the volumes move only together with the slot's other data
	}
	if set.MoveTo != "" && (set.MoveFor == 0 || set.MoveFor == key.Incarnation) {
		return action.Migrate{To: set.MoveTo}, true // a user requested the move
	}

	shouldLeave := mustLeave || w.ShouldSendForFault(job, key) || p.needsOtherNode(w, job, key, set)
	return action.Migrate{}, shouldLeave
}

// needsOtherNode reports whether a task is due to start or be updated, but cannot do so on this node. Its anonymous
// volumes should then move elsewhere.
func (p *Planner) needsOtherNode(w *world.World, job *record.Job, key record.SlotKey, set *record.AnonymousSet) bool {
	task := w.AssignmentOf(key)
	unserved := w.Condition(job, key) == world.Unserved
	needsNewTask := unserved || awaitsUpdate(job, task)
	if !w.WantsSlot(job, key.Slot) || !needsNewTask {
		return false
	}

	// A start may fail for a local reason, such as a port in use by another program. But a volume that the image
	// declares with VOLUME may be too large to move on suspicion.
	if unserved && p.isSecondFailedStart(task) && !set.HasImageVolume() {
		return true
	}

	refusal := p.host.Refusal(job, key.Slot, w.Now)
	return refusal != nil && isLastingRefusal(refusal.Code)
}

// awaitsUpdate reports whether the task, which may be nil, is live and is to be replaced with the job's current version.
func awaitsUpdate(job *record.Job, task *record.Assignment) bool {
	if task == nil || !task.State.Live() {
		return false
	}
	return !task.IsUpToDate(job) && !job.Spec.Update.Paused
}

// isSecondFailedStart reports whether the task, which may be nil, failed to start here as its slot's second failure.
// Later failures do not count: if the next node fails too, the job is at fault and its data should not keep moving.
func (p *Planner) isSecondFailedStart(task *record.Assignment) bool {
	if task == nil || task.Owner() != p.self {
		return false
	}
	failedToStart := task.State == api.Failed && task.StartedAt.IsZero()
	return failedToStart && task.Failures == 2
}

// isLastingRefusal reports whether a refusal with this code is unlikely to go away by itself.
func isLastingRefusal(code string) bool {
	switch code {
	case bidding.CodeNoRoom, bidding.CodePortTaken, bidding.CodeNotAllowed, bidding.CodeNoAddress, bidding.CodeNoPlatform:
		return true
	}
	return false
}

// A transferError marks a failure to transfer anonymous volumes, as opposed to a failure to find a node for their task.
type transferError struct{ error }

func (e transferError) Unwrap() error { return e.error }

// classifyStartError decides whether an error that keeps a migration from starting counts as a failed transfer. If so,
// it wraps the error in a [transferError]. After several of those, a task moves without its anonymous volumes.
func (p *Planner) classifyStartError(move action.Migrate, err error, now time.Time) error {
	if len(move.Volumes) > 0 {
		return err
	}

	w := p.host.World(now)
	for _, key := range move.Slots {
		if policy.Moves(w).IsRunningAtMostOnce(p.jobOf(key), key) {
			return err // this obstacle disappears when the task exits
		}
	}
	return transferError{err}
}

// noteTransferError stores a migration's error in the records of its anonymous volumes. If the transfer itself keeps failing,
// [Planner.mayAbandon] decides whether the tasks move without those volumes.
func (p *Planner) noteTransferError(move action.Migrate, state *migration, err error, now time.Time) {
	transferFailed := errors.As(err, new(transferError))
	if transferFailed {
		state.failedTransfers++
	}

	isPermanent := transferFailed && errors.As(err, new(runtime.HiddenError))
	if state.tries <= 1 && !isPermanent {
		return // a single failure may be transient
	}

	keepsFailing := isPermanent || state.failedTransfers >= maxFailedTransfers
	for _, key := range move.Anonymous {
		w := p.host.World(now)
		set := w.MountedAnonymous(p.jobOf(key), key)
		if set == nil {
			continue
		}

		status := transferStatus{
			message:    reason.Cut(reason.FromError(err).String(), maxStatusText),
			inTransfer: transferFailed,
			abandoned:  keepsFailing && p.mayAbandon(w, move, key, set, isPermanent),
		}
		p.setTransferStatus(key, status, now)
	}
}

// mayAbandon reports whether the slot's task may move without its anonymous volumes if they cannot be transferred.
// The failure is permanent if this agent has no access to the files of volumes.
func (p *Planner) mayAbandon(w *world.World, move action.Migrate, key record.SlotKey, set *record.AnonymousSet, permanent bool) bool {
	job := p.jobOf(key)
	if userChoseTarget(move) || w.AnonymousData(job, key) != nil {
		return false
	}
	if w.Node(p.self).IsEvacuating() {
		return true
	}

	// A task has to follow its other data, unless its previous version can keep running here.
	if move.Forced {
		return !awaitsUpdate(job, w.AssignmentOf(key))
	}

	// A volume that the image declares with VOLUME may hold a database. A lost task network is never worth a volume.
	if set.HasImageVolume() || w.ShouldSendForFault(job, key) {
		return false
	}

	isDown := w.WantsSlot(job, key.Slot) && w.Condition(job, key) == world.Unserved
	return isDown || permanent
}

// userChoseTarget reports whether the migration's target was named by a user.
func userChoseTarget(move action.Migrate) bool { return move.To != "" && !move.Forced }

// A transferStatus describes a failed transfer of anonymous volumes. The zero value means that nothing has failed.
type transferStatus struct {
	message    string
	inTransfer bool // the error is a [transferError]
	abandoned  bool // the task may move without the volumes
}

// setTransferStatus writes the status to the record of a slot's anonymous volumes, if this node stores them.
func (p *Planner) setTransferStatus(key record.SlotKey, status transferStatus, now time.Time) {
	old := p.index.Anonymous[key.PinKey()]
	if !old.Exists() || old.Node != p.self {
		return
	}
	if old.Error == status.message && old.GivenUp == status.abandoned {
		return // already up to date
	}

	next := *old
	next.Error = status.message
	next.TransferFails = status.inTransfer
	next.GivenUp = status.abandoned
	next.Stamp = p.writer.NextStamp(old.Stamp)
	p.host.Put(next.Record, now)
}
