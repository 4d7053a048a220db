package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Task returns the API representation of one of the job's slots. The slot may belong to an earlier run of the job.
func Task(w *world.World, job *record.Job, key record.SlotKey) api.Task {
	task := newPendingTask(w, job, key)
	if key.Incarnation == job.Incarnation() {
		version := job.ForSlot(key.Slot)
		showCurrentRun(w, &task, job, key)
		showMigration(w, &task, job, key)
		showAnonymous(w, &task, version, key)
		task.Storage = w.Storage(version, key)
	} else {
		showEarlierRun(w, &task, job, key)
	}

	// During a canary update, an up-to-date task is either held at the stable version or is a canary.
	if job.HasCanaries() && task.TemplateHash == job.HashFor(key.Slot) {
		task.Held = job.HoldsAtStable(key.Slot)
		task.Canary = !task.Held
	}
	return task
}

// newPendingTask returns a pending API task with the job version that the slot should run.
func newPendingTask(w *world.World, job *record.Job, key record.SlotKey) api.Task {
	version := job.ForSlot(key.Slot)
	return api.Task{
		ID:           key.String(),
		Attempt:      key.String(),
		Job:          key.Job,
		Life:         key.Incarnation,
		Index:        key.Slot,
		State:        api.Pending,
		TemplateHash: version.Hash,
		Driver:       version.Spec.Driver,
		Image:        version.Spec.Image,
		Digest:       version.Spec.Digest,
		Resources:    version.Spec.Resources,
		Ports:        slices.Clone(version.Spec.Ports),
		Desired:      "stopped",
		CreatedAt:    job.UpdatedAt,
		Auction:      AuctionID(w, key),
	}
}

// showEarlierRun fills in the API task for a slot of an earlier run of the job. It shows only what was recorded.
func showEarlierRun(w *world.World, task *api.Task, job *record.Job, key record.SlotKey) {
	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return
	}

	setEpoch(task, attempt.RunEpoch())
	task.State = attempt.State
	showAttempt(w, task, job, attempt)
}

// showCurrentRun fills in the state and the reason of the API task for a slot of the job's current run.
func showCurrentRun(w *world.World, task *api.Task, job *record.Job, key record.SlotKey) {
	task.Desired = desiredState(w, job, key)
	task.Home = dataNode(w, job, key)

	whyWaiting := WhyWaits(w, job, key)
	if why := whyAtMostOnce(w, job, key); why != nil {
		setReason(task, why)
	} else {
		setReason(task, whyWaiting)
	}

	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return
	}

	setEpoch(task, attempt.RunEpoch())
	task.Serving = showOldInstance(w, key, w.Earlier(job, key))
	task.State = TaskState(w, job, key)
	if task.State == api.Pending {
		// A task that ran before has been pending only since its last attempt stopped.
		if !attempt.Declined && attempt.FinishedAt.After(task.CreatedAt) {
			task.CreatedAt = attempt.FinishedAt
		}
		return
	}

	showAttempt(w, task, job, attempt)
	if task.State == api.Lost {
		showLost(w, task, job, key, whyWaiting)
	}
	mentionSkippedRun(task, job)
	mentionOldInstance(task)
}

// desiredState returns the state that the slot's task should reach, for [api.Task.Desired].
func desiredState(w *world.World, job *record.Job, key record.SlotKey) string {
	if !w.Wants(job, key.Slot) {
		return "stopped"
	}
	if job.Lifecycle().Batch {
		return "complete"
	}
	return "running"
}

// dataNode returns the first node that stores the slot's data. It returns "" if there is none, or if the job is global.
func dataNode(w *world.World, job *record.Job, key record.SlotKey) api.NodeID {
	if job.Lifecycle().Global {
		return ""
	}

	holders := w.BoundNodes(job, key)
	if holders == nil || len(holders.Nodes) == 0 {
		return ""
	}
	return holders.Nodes[0]
}

// showLost replaces the reason of a lost task with the reason why it has not been placed again.
func showLost(w *world.World, task *api.Task, job *record.Job, key record.SlotKey, whyWaiting *reason.Reason) {
	if failedAuction := AuctionID(w, key); failedAuction != "" {
		task.Auction = failedAuction
	}

	if why := whyAtMostOnce(w, job, key); why != nil {
		setReason(task, why)
		return
	}
	text := reason.Join("node "+task.NodeName+" failed", whyWaiting.String())
	setReason(task, reason.FromText(text))
}

// mentionSkippedRun extends the reason of a live task if a scheduled run of its job was skipped.
func mentionSkippedRun(task *api.Task, job *record.Job) {
	skippedAt := job.Timer.Skipped
	if skippedAt.IsZero() || !task.State.Live() {
		return
	}

	note := reason.New(reason.RunSkipped, skippedAt.UTC().Format(time.RFC3339))
	task.Reason = reason.Join(task.Reason, note.String())
}

// mentionOldInstance extends the reason of a stopped or failing task if its predecessor is still running.
func mentionOldInstance(task *api.Task) {
	old := task.Serving
	if old == nil {
		return
	}
	if !task.State.Live() || task.Failures > 0 {
		task.Reason = reason.Join(task.Reason, old.Attempt+" is still running on "+old.NodeName)
	}
}

// setEpoch sets the task's epoch and the matching attempt id.
func setEpoch(task *api.Task, epoch uint64) {
	task.Epoch = epoch
	task.Attempt = api.TaskID{Job: task.Job, Index: task.Index, Epoch: epoch}.String()
}

// setReason sets the task's reason text and the matching reason code. Callers may append more text afterward.
func setReason(task *api.Task, why *reason.Reason) {
	task.Reason = why.String()
	task.ReasonCode = why.Kind().Public()
}

// showAttempt copies the details of an assignment into the API task, and derives the task's reason and warnings.
func showAttempt(w *world.World, task *api.Task, job *record.Job, attempt *record.Assignment) {
	copyAttemptFields(w, task, job, attempt)

	setReason(task, attemptReason(w, task, job, attempt))
	task.Reason = reason.Join(task.Reason, whyNotRolledBack(w, job, attempt).String())
	task.Stays = whyStays(w, job, attempt.Key).String()

	unknown := whyUnknown(w, job, attempt)
	task.Unknown = unknown.String()
	task.UnknownCode = unknown.Kind().Public()

	addVolumeWarnings(w, task, job, attempt)
	addNodeWarnings(w, task, job, attempt)
}

// copyAttemptFields copies the recorded facts of an assignment into the API task.
func copyAttemptFields(w *world.World, task *api.Task, job *record.Job, attempt *record.Assignment) {
	// An outdated task shows the spec that it was started with.
	if !attempt.IsCurrent(job) {
		old := specWithHash(w, job, attempt.Hash)
		task.Driver = old.Driver
		task.Image = old.Image
		task.Digest = old.Digest
		task.Resources = old.Resources
		task.Ports = slices.Clone(old.Ports)
	}

	task.Ports = record.PortsOn(attempt.PublishedOn, task.Ports)
	task.TemplateHash = attempt.Hash
	task.Node = attempt.Owner()
	task.NodeName = w.NameOf(attempt.Owner())
	task.ContainerID = attempt.ContainerID
	task.PID = attempt.PID
	task.Auction = attempt.Auction

	task.Restarts = attempt.Restarts
	task.Failures = attempt.Failures
	task.ExitCode = attempt.ExitCode
	task.Unproven = attempt.HoldsUpUpdate(job)
	task.Over = attempt.WillNotRestart(job)

	task.CreatedAt = attempt.AcceptedAt
	task.StartedAt = record.TimeOrNil(attempt.StartedAt)
	task.FinishedAt = record.TimeOrNil(attempt.FinishedAt)

	if task.State == api.Running {
		task.Health = string(attempt.Health)
		task.HealthReport = attempt.HealthReport
	}
}

// attemptReason returns the most important reason to show for an attempt. The task's existing reason is the fallback.
func attemptReason(w *world.World, task *api.Task, job *record.Job, attempt *record.Assignment) *reason.Reason {
	if why := whyReplacementWaits(w, job, attempt.Key); why != nil {
		return why
	}
	if why := w.WhyNoNetwork(job, attempt); why != nil {
		return why
	}
	if why := whyUnproven(job, attempt); why != nil {
		return why
	}
	if attempt.Migration != "" {
		return reason.New(reason.Migrating, attempt.Migration)
	}

	// Hide past problems of a healthy task, which would look like current faults.
	if attempt.RunsWell(&job.Spec, w.Now) {
		return attempt.CurrentReason()
	}
	if attempt.Reason != "" {
		return reason.Stored(attempt.Reason, attempt.ReasonKind)
	}

	// If the task came from another node, users want to know why.
	wasMoved := attempt.AuctionReason != "" && attempt.AuctionKind != reason.KindFirstPlacement
	if wasMoved && attempt.State.Live() {
		return reason.FromText(attempt.AuctionReason)
	}
	return reason.Stored(task.Reason, reason.Kind(task.ReasonCode))
}

// showOldInstance returns the API representation of the earlier instance that still serves a slot while it is being
// replaced. It returns nil if there is no such instance.
func showOldInstance(w *world.World, key record.SlotKey, old *record.OldInstance) *api.Copy {
	if old == nil {
		return nil
	}
	return &api.Copy{
		Attempt:      api.TaskID{Job: key.Job, Index: key.Slot, Epoch: old.Epoch}.String(),
		Node:         old.Node,
		NodeName:     w.NameOf(old.Node),
		TemplateHash: old.Hash,
		ContainerID:  old.ContainerID,
		StartedAt:    record.TimeOrNil(old.StartedAt),
	}
}

// TaskState returns the user-visible state of a slot, as used in tasks, listings, job status and metrics.
func TaskState(w *world.World, job *record.Job, key record.SlotKey) api.TaskState {
	attempt := w.AssignmentOf(key)
	if attempt == nil {
		return api.Pending
	}

	// A task on an unreachable node keeps its recorded state until the node is considered dead.
	if !attempt.State.Final() {
		owner := w.Node(attempt.Owner())
		if owner.PresenceAt(w.Now, job.FailoverAfter()) == world.Gone {
			return api.Lost
		}
	}

	switch attempt.State {
	case record.Awarded:
		return api.Pending // the node has not accepted the task yet
	case api.Stopped:
		return stateAfterStop(w, job, key, attempt)
	default:
		return attempt.State
	}
}

// stateAfterStop returns the user-visible state of a slot whose attempt has stopped. It is pending if it will run again.
func stateAfterStop(w *world.World, job *record.Job, key record.SlotKey, attempt *record.Assignment) api.TaskState {
	if attempt.WillNotRestart(job) {
		return api.Complete
	}
	if !w.Wants(job, key.Slot) {
		return api.Stopped
	}
	if attempt.Declined {
		return api.Pending // the task never started
	}
	if job.Lifecycle().AtMostOnce {
		return api.Stopped
	}
	return api.Pending // the task was stopped for an earlier version of the job
}

// activeOnly is the showAll argument with which [SlotsToShow] lists only slots that are wanted or may be running.
const activeOnly = false

// SlotsToShow lists the job's wanted slots, plus unwanted slots whose task may still be running on a node that has not
// left. If showAll is set, it includes every slot that has a record, even from earlier runs. The result is sorted by
// slot number, then newest run first.
func SlotsToShow(w *world.World, job *record.Job, showAll bool) []record.SlotKey {
	var keys []record.SlotKey
	for slot := range w.Wanted(job) {
		keys = append(keys, job.Slot(slot))
	}

	// Add the unwanted slots of the current run.
	for key, attempt := range w.Index.Slots[job.Spec.Name] {
		if key.Incarnation != job.Incarnation() || w.Wants(job, key.Slot) {
			continue
		}
		if showAll || mayBeRunning(w, attempt) {
			keys = append(keys, key)
		}
	}

	if showAll {
		const allSlots = -1
		keys = append(keys, EarlierRuns(w, job, allSlots)...)
	}

	slices.SortFunc(keys, func(a, b record.SlotKey) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(b.Incarnation, a.Incarnation))
	})
	return keys
}

// mayBeRunning reports whether the attempt is unfinished, and its node is known and has not left.
func mayBeRunning(w *world.World, attempt *record.Assignment) bool {
	if attempt.State.Final() {
		return false
	}
	owner := w.Nodes[attempt.Owner()]
	return owner != nil && !owner.Left
}

// EarlierRuns lists the slots with the given number from a batch job's earlier runs. A negative number selects all slots.
func EarlierRuns(w *world.World, job *record.Job, number int) []record.SlotKey {
	if job.Removed {
		return nil
	}

	history := w.Index.Runs[job.Spec.Name]
	if history == nil || history.Removed {
		return nil
	}
	if int64(history.Stamp.Major) != job.Incarnation() {
		return nil // the history was written for another incarnation of the job
	}

	var keys []record.SlotKey
	for _, run := range history.Runs {
		for _, task := range run.Tasks {
			if number < 0 || task.Slot == number {
				keys = append(keys, task.Ended.Key)
			}
		}
	}
	return keys
}

// whyUnproven explains what a new task must still do before the update can continue: listen on a port, or keep running
// for the monitoring period. It returns nil if the task is not holding up an update.
func whyUnproven(job *record.Job, attempt *record.Assignment) *reason.Reason {
	if !attempt.HoldsUpUpdate(job) {
		return nil
	}

	missingPort := attempt.MissingPort(&job.Spec)
	if missingPort == 0 {
		return reason.New(reason.AwaitsMonitorPeriod, api.Duration(job.Spec.Monitor()))
	}
	if attempt.PortsDeferred {
		return reason.New(reason.LacksPort, missingPort, job.Spec.Name)
	}
	return reason.New(reason.AwaitsPort, missingPort)
}
