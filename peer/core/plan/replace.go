package plan

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This file decides which running tasks have to be replaced, and how many of a job at a time. Auctions, the queue and
// volume migrations all follow it.

// A replacement is a running task that has to give way to a new one.
type replacement struct {
	task  *record.Assignment
	cause world.Cause
	why   *reason.Reason // the reason for its auction; nil for a migration
}

// replacementOf returns why the task of a served slot has to be replaced. The cause is zero if the task may stay.
func replacementOf(w *world.World, job *record.Job, task *record.Assignment) replacement {
	version := job.VersionForSlot(task.Key.Slot)
	if job.MustNotRepeat(task) {
		return replacement{}
	}
	if policy.Anonymous(w).AwaitsMove(version, task.Key) {
		return replacement{task: task, cause: world.CauseMigration}
	}
	if !task.IsUpToDate(job) && !task.Unreadable {
		return replacement{task: task, cause: world.CauseUpdate, why: reason.New(reason.JobChanged)}
	}

	why := w.WhyMove(job, task)
	if why == nil {
		if drainsWithVolumes(w, job, task) {
			return replacement{task: task, cause: world.CauseMigration}
		}
		return replacement{}
	}

	holders := w.Holders(version, task.Key)
	leftBehind := holders != nil && !slices.Contains(holders.Nodes, task.Owner())
	if leftBehind || w.WhyDriverLost(job, task) != nil {
		return replacement{task: task, cause: world.CauseRepair, why: why}
	}
	if task.FailedMoves.PausesEviction(w.Now) {
		return replacement{}
	}
	return replacement{task: task, cause: world.CauseEviction, why: why}
}

// drainsWithVolumes reports whether the task's node is being emptied, and can send the task's named volumes.
func drainsWithVolumes(w *world.World, job *record.Job, task *record.Assignment) bool {
	if w.Index == nil || !w.Node(task.Owner()).IsEvacuating() || !hasBindingVolumes(job, task.Key.Slot) {
		return false
	}
	return policy.Moves(w).WhyNotMigratable(job, task.Key) == nil
}

// MoveCanWait reports whether the task, which may be nil, is up to date and works where it is.
func MoveCanWait(w *world.World, job *record.Job, task *record.Assignment) bool {
	if task == nil || !task.IsUpToDate(job) || w.Condition(job, task.Key) != world.Served {
		return false
	}
	return replacementOf(w, job, task).cause != world.CauseRepair
}

// IsMonitoredMove reports whether the slot's next attempt has to pass the checks of an update although its version
// stays the same. That is so if a good instance has to leave its node, and can keep serving meanwhile or start there again.
func IsMonitoredMove(w *world.World, job *record.Job, task *record.Assignment) bool {
	if task == nil || !task.IsUpToDate(job) || job.VersionForSlot(task.Key.Slot).Spec.StopFirst() {
		return false
	}

	if w.WasStoppedToMove(job, task) {
		return true
	}

	// After a failed move, the next node is on trial too.
	if task.OnRebalanceTrial() {
		return w.RunningOldInstance(job, task.Key) != nil && !w.CanResumeOldInstance(job, task)
	}
	return task.Good() && w.Condition(job, task.Key) == world.Served && replacementOf(w, job, task).cause == world.CauseEviction
}

// A pace lists the tasks of a job that count against its batch size.
type pace struct {
	limit    int              // see [BatchSize]
	starting []record.SlotKey // they are starting or stopping, and hold back every replacement
	unready  []record.SlotKey // they hold back the replacement of tasks that work; sorted
	all      []record.SlotKey // starting, and then unready
}

// paceOf returns the tasks that hold back the job's replacements with the given cause.
func paceOf(w *world.World, job *record.Job, cause world.Cause) pace {
	p := pace{limit: BatchSize(w, job, cause)}
	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil || task.AwaitsTwin() {
			continue
		}

		condition := w.Condition(job, task.Key)
		stopsFirst := condition == world.Undecided && task.State == api.Stopping
		if stopsFirst || condition == world.Served && isStartingOrMoving(w, job, task) {
			p.starting = append(p.starting, task.Key)
		} else if isUnready(w, job, task, cause) {
			p.unready = append(p.unready, task.Key)
		}
	}
	p.all = slices.Concat(p.starting, p.unready)
	return p
}

// isStartingOrMoving reports whether the task is starting, or its node has been asked to stop it for a move.
func isStartingOrMoving(w *world.World, job *record.Job, task *record.Assignment) bool {
	request := w.SlotMemoryOf(task.Key).Release
	starting := task.State != api.Running && !task.RestartPending() && w.WhyDriverLost(job, task) == nil
	releasing := request.Epoch == task.Epoch() && w.Now.Before(request.Until)
	return starting || releasing || w.AwaitsLastGood(job, task)
}

// isUnready reports whether the slot has yet to recover from its last replacement, so that the next one has to wait.
func isUnready(w *world.World, job *record.Job, task *record.Assignment, next world.Cause) bool {
	if task.State == api.Running && w.Condition(job, task.Key) == world.Served {
		return isOnTrial(w, job, task, next)
	}

	// The slot counts only if a planned replacement has taken it down.
	exitedNormally := task.NoRestart && task.State != api.Failed
	if task.Restores == "" || exitedNormally || w.RunningOldInstance(job, task.Key) != nil {
		return false
	}
	if next != world.CauseUpdate {
		return true
	}

	// An update has its own tolerance for failures of the new version, and does not wait for a node that is down.
	newVersionFails := task.Hash == job.Hash && (task.State == api.Failed || task.RestartPending())
	return !newVersionFails && w.Node(task.Owner()).Up()
}

// isOnTrial implements isUnready for a running task.
func isOnTrial(w *world.World, job *record.Job, task *record.Assignment, next world.Cause) bool {
	if w.IsInHandover(task.Key) || task.IsUpToDate(job) && task.BlocksUpdate(job) {
		return true
	}

	// A good task that opens no port may not need one, so it is awaited only for its start timeout.
	if task.Restores != "" {
		return !task.Good() || !w.IsOverdue(job, task)
	}

	// A move also waits for a task's first health check. That covers the assignments that 0.6.0 and earlier have stored, which lack
	// Restores.
	awaitsCheck := task.Health == runtime.HealthStarting && !job.Lifecycle().Batch
	return next != world.CauseUpdate && awaitsCheck && !w.IsOverdue(job, task)
}

// ahead returns the tasks that count against the limit before the replacement may begin.
func (p pace) ahead(w *world.World, job *record.Job, r replacement) []record.SlotKey {
	_, isUnready := slices.BinarySearchFunc(p.unready, r.task.Key, record.SlotKey.Compare)
	if len(p.unready) == 0 || isUnready || isUrgent(w, job, r) {
		return p.starting
	}
	return p.all
}

// isUrgent reports whether nothing is gained if a move waits until the job's other tasks are ready.
func isUrgent(w *world.World, job *record.Job, r replacement) bool {
	if r.cause == world.CauseUpdate {
		return false
	}
	if r.cause == world.CauseRepair || !r.task.IsHealthy() {
		return true
	}

	// A forced drain stops the task at its deadline, so a replacement that can run beside it should have started by then.
	member := w.Node(r.task.Owner()).Record
	hasDeadline := member != nil && member.Draining && !member.DrainDeadline.IsZero()
	return hasDeadline && r.cause == world.CauseEviction && !job.Spec.StopFirst()
}

// MayMigrate reports whether a migration may stop its tasks now. Each node sends its own volumes without asking a
// coordinator, so the slot with the lowest number goes first.
func MayMigrate(w *world.World, move action.Migrate) bool {
	for _, key := range move.Slots {
		job := w.Job(key.Job)
		if job != nil && awaitsGroupMigration(w, job, move) {
			return false
		}

		task := w.AssignmentOf(key)
		if job == nil || task == nil || !task.IsHealthy() {
			continue
		}

		p := paceOf(w, job, world.CauseMigration)
		if slices.Contains(p.unready, key) {
			continue // the others wait for this task, so it must not wait for them
		}

		ahead := map[record.SlotKey]bool{}
		for _, other := range p.all {
			// A move to a chosen node has no --force, so it does not wait forever.
			if move.To == "" || !w.IsOverdue(job, w.AssignmentOf(other)) {
				ahead[other] = true
			}
		}
		for slot := range w.DesiredSlots(job) {
			if slot < key.Slot && migratesBefore(w, job, job.Slot(slot), move) {
				ahead[job.Slot(slot)] = true
			}
		}

		for _, own := range move.Slots {
			delete(ahead, own)
		}
		if len(ahead) >= job.Spec.Parallelism() {
			return false
		}
	}
	return true
}

// awaitsGroupMigration reports whether another job of the anti-affinity group migrates first. Two
// migrations at a time could choose the same target, where their data would then keep both tasks.
func awaitsGroupMigration(w *world.World, job *record.Job, move action.Migrate) bool {
	for _, other := range w.JobsApartFrom(&job.Spec) {
		for slot := range w.DesiredSlots(other) {
			key := other.Slot(slot)
			task := w.AssignmentOf(key)
			if task == nil || slices.Contains(move.Slots, key) || !migratesBefore(w, other, key, move) {
				continue
			}

			// Jobs can migrate together, so only an order of the whole migrations has no cycles.
			group := policy.Moves(w).GroupFrom([]record.SlotKey{key}, w.Node(task.Owner()).Engine())
			if w.IsInHandover(key) || group.Slots[0].Compare(move.Slots[0]) < 0 {
				return true
			}
		}
	}
	return false
}

// migratesBefore reports whether the slot's volumes are being sent, or are due and have met no obstacle. The latter
// does not delay a move to a chosen node.
func migratesBefore(w *world.World, job *record.Job, key record.SlotKey, move action.Migrate) bool {
	task := w.AssignmentOf(key)
	if task == nil || task.State != api.Running || !w.Node(task.Owner()).Up() {
		return false
	}
	if task.MigrationProgress != "" {
		return true
	}
	return move.To == "" && task.MigrationError == "" && replacementOf(w, job, task).cause == world.CauseMigration
}
