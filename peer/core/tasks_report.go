package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// noteStarting sets a newly accepted or restarting task to "starting". It also forgets any earlier request to stop the
// task's container, which is about to run again.
func (t *Tasks) noteStarting(start action.Start, now time.Time) {
	containerID := t.machine.containerIDFor(start.Key, start.Epoch)
	delete(t.stopRequests, containerID)

	t.table.updateSlot(start.Key, start.Epoch, now, func(assignment *record.Assignment) {
		if followsUncountedCrash(start, assignment) {
			assignment.NoteCrash(now, t.machine.listedContainer(assignment.ContainerID))
		}
		job := t.index.Job(start.Key.Job)
		assignment.UsedAttempts = assignment.UsedAttemptsAt(job, now)
		assignment.UseAttempt(job, start.FailedStart)

		restartsBefore := assignment.TotalRestarts()
		isRestart := start.Restarts > 0
		if isRestart || assignment.State == api.Accepted {
			markStarting(assignment, start)
		}
		if assignment.TotalRestarts() > restartsBefore && t.cfg.Restarted != nil {
			t.cfg.Restarted(start.Key.Job)
		}
	})
}

// followsUncountedCrash reports whether the start follows a crash that the assignment does not show yet.
func followsUncountedCrash(start action.Start, assignment *record.Assignment) bool {
	if !start.Crashed {
		return false
	}
	if assignment.RestartPending() {
		return false // the crash was already counted
	}
	return assignment.State == api.Running || assignment.Restarts != start.Restarts
}

// markStarting sets the assignment's state to starting, and clears the exit and health data of its previous run.
func markStarting(assignment *record.Assignment, start action.Start) {
	// After a steady run, the restart policy counts from 1 again.
	followsRun := assignment.State == api.Running || assignment.RestartPending()
	if start.Crashed && followsRun {
		assignment.EarlierRestarts = assignment.TotalRestarts() + 1 - start.Restarts
	}

	assignment.State = api.Starting
	assignment.Restarts = start.Restarts
	assignment.ExitCode = nil
	assignment.FinishedAt = time.Time{}
	assignment.Health = ""
	assignment.HealthReport = ""
	assignment.HealthyAt = time.Time{}
	assignment.SetReason(nil)
	if start.Restarts > 0 {
		assignment.SetReason(reason.New(reason.Restarted, start.Why))
	}
}

// report applies an observed state change of one of this node's attempts to the slot's record. If the attempt failed, it
// also counts the failure.
func (t *Tasks) report(report action.Report, now time.Time) {
	t.table.updateSlot(report.Key, report.Epoch, now, func(assignment *record.Assignment) {
		if assignment.AwaitsRerun() && report.State.Final() {
			*assignment = *assignment.Rerun(now)
			return
		}

		// These steps depend on the previous state.
		job := t.index.Job(report.Key.Job)
		ranStably := assignment.SteadyAt(now)
		assignment.UsedAttempts = assignment.UsedAttemptsAt(job, now)

		t.applyReportedState(assignment, report, now)
		applyReportedFlags(assignment, report)
		if assignment.HasRestored() {
			assignment.Restores = ""
		}

		if report.NoPlatform {
			t.noteNoPlatform(assignment, now)
		} else if report.Failed {
			t.countFailure(assignment, ranStably, now)
		}
		assignment.UseAttempt(job, report.FailedStart)
		t.volumes.SettleData(assignment, now)

		if report.State == api.Complete {
			// The highest epoch makes a completed task override any attempt that is still running.
			assignment.RanEpoch = assignment.Epoch()
			assignment.SetEpoch(bidding.MaxEpoch, assignment)
			t.failures.recordSuccess(report.Key.Job)
		}
	})
}

// applyReportedState copies the reported state, reason, container and exit into the assignment.
func (t *Tasks) applyReportedState(assignment *record.Assignment, report action.Report, now time.Time) {
	// These steps depend on the previous state.
	newlyExited := !report.Ended.IsZero() && !assignment.RestartPending()
	if replacesReason(report, assignment) {
		assignment.SetReason(reason.Stored(report.Reason, report.Kind))
	}
	if report.State == api.Stopping && t.index.AwaitsPreStart(report.Key.Job) {
		assignment.ReplacedHash = assignment.LastGood() // the next version is an update, which can be rolled back
	}

	assignment.State = report.State
	if report.Container != nil {
		t.noteContainer(assignment, report.Container, now)
		t.volumes.RecordAnonymous(assignment, report.Container, now)
	} else if report.State == api.Stopped {
		t.noteStopCode(assignment)
	}

	crashed := report.Failed || newlyExited
	recordExit(assignment, report, crashed, now)
}

// noteStopCode records how the container of a stopped attempt has exited, if the engine still lists it.
func (t *Tasks) noteStopCode(assignment *record.Assignment) {
	container := t.machine.listedContainer(assignment.ContainerID)
	if container != nil && container.State == runtime.Exited {
		assignment.StopCode = new(container.ExitCode)
	}
}

// applyReportedFlags applies the flags that are set in the report to the assignment.
func applyReportedFlags(assignment *record.Assignment, report action.Report) {
	if report.Declined {
		assignment.Declined = true
	}
	if report.Over {
		assignment.NoRestart = true
	}
	if report.Proven {
		// The new version works, so the old version and its instance are no longer needed.
		assignment.ReplacedHash = ""
		assignment.OldInstance = nil
	}
}

// replacesReason reports whether the report's reason, even if empty, should overwrite the assignment's reason. A reason
// normally lasts until the state changes. The exception is a task that was restarted in place, which keeps the reason for
// its last exit.
func replacesReason(report action.Report, assignment *record.Assignment) bool {
	if report.Reason != "" || assignment.Paused() {
		return true
	}
	restarted := report.State == api.Running && assignment.State == api.Starting && assignment.Restarts > 0
	return report.State != assignment.State && !restarted
}

// noteContainer copies the container's state, as reported by the driver, into the assignment.
func (t *Tasks) noteContainer(assignment *record.Assignment, container *runtime.Container, now time.Time) {
	if container.State == runtime.Running {
		assignment.NoteHealth(container, now)
		assignment.Crashes.NoteStart(now)
		assignment.AdoptOldInstance(container)
		if !container.StartedAt.Equal(assignment.StartedAt) {
			delete(t.stopRequests, container.ID) // the stop request applied to a previous run
		}
	}

	if container.Labels.Epoch == assignment.RunEpoch() {
		assignment.ReusedContainer = ""
	} else {
		assignment.ReusedContainer = container.ID // an earlier attempt created the container
	}

	t.noteDataUse(assignment, container)
	assignment.OpenPorts = assignment.OpenPortsOf(t.index.Job(assignment.Key.Job), container)
	assignment.OffNetwork = container.OnDefaultBridge
	assignment.AnonymousVolumes = assignment.AnonymousVolumesOf(container)
	assignment.ContainerID = container.ID
	assignment.PID = container.PID
	assignment.StartedAt = container.StartedAt
	assignment.FinishedAt = container.FinishedAt
	assignment.PublishedOn = t.defaultHostIP(assignment, container.Labels.Ports)
	if container.State == runtime.Exited {
		code := container.ExitCode
		assignment.ExitCode = &code
	}
}

// recordExit updates the assignment's finish time if the report shows that the task has exited, and records a crash if there
// was one.
func recordExit(assignment *record.Assignment, report action.Report, crashed bool, now time.Time) {
	if !report.Ended.IsZero() {
		assignment.FinishedAt = report.Ended
		if report.Container == nil { // the container has disappeared
			assignment.ContainerID = ""
			assignment.PID = 0
		}
	}
	if crashed {
		assignment.NoteCrash(now, report.Container)
	}
	if report.State.Final() && assignment.FinishedAt.IsZero() {
		assignment.FinishedAt = now
	}
}

// noteNoPlatform records that a task's image does not exist for this node's platform. A global job, which runs on every
// suitable node, then skips this node. That does not apply if an earlier version of the task worked here.
func (t *Tasks) noteNoPlatform(assignment *record.Assignment, now time.Time) {
	job := t.index.Job(assignment.Key.Job)
	if job == nil {
		return
	}

	t.failures.noteMissingPlatform(job.SpecOfTask(assignment).PinnedImage(), now)
	if job.Lifecycle().Global && assignment.ReplacedHash == "" {
		assignment.State = api.Stopped
		assignment.Declined = true
	}
}

// countFailure increments the assignment's failure count, and makes this node back off from the job. If the task had been
// running stably, earlier failures are forgotten first.
func (t *Tasks) countFailure(assignment *record.Assignment, ranStably bool, now time.Time) {
	job := t.index.Job(assignment.Key.Job)
	knownDriver := job != nil && t.machine.hasDriver(job.Spec.Driver)
	if knownDriver && t.cfg.Failed != nil {
		t.cfg.Failed(job.Spec.Name, job.Spec.Driver)
	}

	if ranStably {
		assignment.Failures = 0
	}
	assignment.Failures++
	t.failures.recordFailure(assignment, now)
}

// adopt rebuilds a slot's lost record from the labels of its container.
func (t *Tasks) adopt(ad action.Adopt, now time.Time) {
	assignment := t.assignmentFromLabels(&ad.Container)
	assignment.SetReason(reason.FromText("found running"))
	t.log.WithField("task", ad.Container.Labels.Task()).Info("recovered the task record from container labels")
	t.volumes.SettleData(assignment, now)
	t.table.put(assignment.Record, now)
}

// assignmentFromLabels reconstructs an assignment from the labels of a running container.
func (t *Tasks) assignmentFromLabels(container *action.Container) *record.Assignment {
	labels := container.Labels
	assignment := &record.Assignment{
		State:       api.Running,
		Hash:        labels.TemplateHash,
		ContainerID: container.ID,
		PID:         container.PID,
		AcceptedAt:  container.StartedAt,
		StartedAt:   container.StartedAt,
		Key:         container.Key(),
	}
	assignment.Stamp.Major = labels.Epoch
	assignment.Stamp.Mid = string(t.cfg.ID) // the node that owns the task
	assignment.Stamp.Writer = string(t.cfg.ID) + "." + labels.Boot
	return assignment
}

// defaultHostIP returns the host address of a container's ports for which the job specifies none. "" means all addresses.
// The address comes from the container's labels, because the agent's default may have changed since the container
// started.
func (t *Tasks) defaultHostIP(assignment *record.Assignment, labelPorts []api.Port) string {
	job := t.index.Job(assignment.Key.Job)
	if job == nil {
		return ""
	}

	// The labels list the same ports as the spec, in the same order.
	for i, port := range job.SpecOfTask(assignment).HostPorts() {
		if port.HostIP == "" && i < len(labelPorts) {
			return labelPorts[i].HostIP
		}
	}
	return ""
}

// recordOldInstance records which old container on this node, if any, still serves a task after its replacement has
// failed or stopped.
func (t *Tasks) recordOldInstance(request action.Serve, now time.Time) {
	old := t.index.Slot(request.Key)
	if old == nil || old.Epoch() != request.Epoch {
		return
	}
	if !old.State.Final() {
		return
	}

	next := *old
	next.OldInstance = nil
	if request.Container != nil {
		next.OldInstance = t.describeOldInstance(&next, request.Container, now)
	} else if request.Restart && old.OldInstance != nil {
		// The old instance is about to be restarted. Keep its entry, but mark it as not running.
		restarting := *old.OldInstance
		restarting.StartedAt = time.Time{}
		next.OldInstance = &restarting
	}

	next.Stamp = t.writer.NextStamp(old.Stamp)
	t.table.put(next.Record, now)
}

// describeOldInstance builds the record entry for an old container that keeps serving until its replacement is ready.
func (t *Tasks) describeOldInstance(
	assignment *record.Assignment, container *action.Container, now time.Time,
) *record.OldInstance {
	job := t.index.Job(assignment.Key.Job)
	instance := &record.OldInstance{
		Epoch:       container.Labels.Epoch,
		Node:        t.cfg.ID,
		Hash:        container.Labels.TemplateHash,
		ContainerID: container.ID,
		StartedAt:   container.StartedAt,
		OpenPorts:   assignment.OpenPortsOf(job, &container.Container),
	}
	if container.Health == runtime.Healthy {
		instance.HealthyAt = now
	}
	return instance
}
