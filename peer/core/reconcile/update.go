package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// During an update, the old instance keeps serving until the new instance is good. The new instance must have been
// running and healthy for the job's monitoring period, and must listen on the same ports as the old one. If it is not
// ready within its start timeout, it fails and the job is rolled back.

// hasProved reports whether a new container has run healthily for long enough to replace the slot's old instance. Only
// the time up to the last container listing counts, which was listAge ago. It returns false for an unmonitored attempt.
func (s *State) hasProved(attempt *record.Assignment, container *action.Container, listAge time.Duration) bool {
	isUpdate := attempt.ReplacedHash != ""
	isMonitored := isUpdate || attempt.MissesPorts()
	if !isMonitored {
		return false
	}

	spec := &s.Jobs[attempt.Key.Job].ForSlot(attempt.Key.Slot).Spec
	if isUpdate && lacksRequiredPort(attempt, spec) {
		return false
	}

	since := healthySince(attempt, container)
	if since.After(s.Now) {
		// The clock was set back, and may take hours to reach that time again. Count from the record's last change.
		since = s.Changed(attempt.Key)
	}
	if since.IsZero() {
		return false
	}

	healthyFor := s.Now.Sub(since) - listAge
	return healthyFor >= monitoringPeriod(attempt, spec)
}

// healthySince returns when the container became healthy, or the zero time if it is not healthy.
func healthySince(attempt *record.Assignment, container *action.Container) time.Time {
	switch container.Health {
	case "": // no health check
		return container.StartedAt
	case runtime.Healthy:
		return attempt.HealthyAt
	default:
		return time.Time{}
	}
}

// lacksRequiredPort reports whether the task has yet to open a port that clients need.
func lacksRequiredPort(attempt *record.Assignment, spec *api.Job) bool {
	return !attempt.PortsDeferred && attempt.MissingPort(spec) != 0
}

// monitoringPeriod returns how long a new task must be healthy before it replaces the slot's old instance.
func monitoringPeriod(attempt *record.Assignment, spec *api.Job) time.Duration {
	var period time.Duration
	isUpdate := attempt.ReplacedHash != ""
	if isUpdate {
		period = spec.Monitor()
	}
	if !attempt.MissesPorts() {
		return period
	}

	// The task has not opened all ports of the old instance. If clients would notice, allow the whole start timeout.
	noOpenPorts := attempt.OpenPorts == ""
	if noOpenPorts || lacksRequiredPort(attempt, spec) {
		return max(period, time.Duration(spec.StartTimeout))
	}

	// Other ports may never open, for example if they were chosen at random.
	return max(period, record.ListenWait)
}

// whyStartTimedOut returns a failure reason if an updated task has not become healthy or opened a required port within
// its start timeout. Otherwise it returns nil.
func (s *State) whyStartTimedOut(attempt *record.Assignment, container *action.Container) *reason.Reason {
	if !isUpdateOrRebalance(attempt) || container.Reason == runtime.Paused {
		return nil
	}

	// There is no timeout if the old instance had to stop first, for example because both write to the same data.
	spec := &s.Jobs[attempt.Key.Job].ForSlot(attempt.Key.Slot).Spec
	if spec.StopFirst() {
		return nil
	}
	if s.Now.Sub(attempt.StartedAt) <= time.Duration(spec.StartTimeout) {
		return nil
	}

	hasHealthCheck := container.Health != ""
	if hasHealthCheck && attempt.HealthyAt.IsZero() {
		return reason.New(reason.HealthTimeout, attempt.HealthReport)
	}
	return whyPortTimedOut(attempt, spec)
}

// isUpdateOrRebalance reports whether the attempt replaces a task because of a new template or a rebalance.
func isUpdateOrRebalance(attempt *record.Assignment) bool {
	if attempt.ReplacedHash == "" {
		return false
	}
	return attempt.ReplacedHash != attempt.Hash || attempt.OnRebalanceTrial()
}

// whyPortTimedOut returns a failure reason that names a required port which the task has not opened, or nil.
func whyPortTimedOut(attempt *record.Assignment, spec *api.Job) *reason.Reason {
	if attempt.PortsDeferred {
		return nil
	}
	if domain := attempt.MissingDomain(spec); domain.Port != 0 {
		return reason.New(reason.DomainPortTimeout, domain.Port, domain.Name+domain.Path)
	}
	if port := attempt.MissingAuthPort(); port != 0 {
		return reason.New(reason.AuthPortTimeout, port)
	}
	if port := attempt.MissingPort(spec); port != 0 {
		return reason.New(reason.PortTimeout, port)
	}
	return nil
}

// superviseEarlierInstance supervises the old instance on this node that keeps serving a slot until the latest attempt is
// ready. Like any task, the old instance is stopped if it turns unhealthy, and restarted if it exits.
func (s *State) superviseEarlierInstance(
	key record.SlotKey, attempt *record.Assignment, containers []action.Container,
) []action.Action {
	replaced := attempt.State == api.Complete || attempt.Good()
	if replaced || !s.Wanted(key) {
		return nil
	}
	if s.isListOutdated(key) || !s.maySuperviseEarlier(attempt) {
		return nil
	}

	if container := s.findEarlierInstance(key, attempt, containers); container != nil {
		return s.reconcileEarlierRunning(key, attempt, container)
	}

	// The record names an old instance, but it no longer runs.
	if attempt.OldInstance != nil {
		return s.restartEarlierInstance(key, attempt, containers)
	}
	return nil
}

// maySuperviseEarlier reports whether this node is in charge of the slot's old instance.
func (s *State) maySuperviseEarlier(attempt *record.Assignment) bool {
	// If two nodes have an old instance, the first one recorded stays in the record.
	if attempt.OldInstance != nil {
		return attempt.OldInstance.Node == s.Self
	}

	// Once the attempt has ended, its owner no longer updates the record, so this node may record its own instance.
	return attempt.State.Final()
}

// reconcileEarlierRunning returns the actions for a running old instance that still serves its slot. If the slot's
// latest attempt has ended, it keeps the record of the old instance up to date. It stops the instance if it has turned
// unhealthy.
func (s *State) reconcileEarlierRunning(
	key record.SlotKey, attempt *record.Assignment, container *action.Container,
) []action.Action {
	if attempt.State.Final() && isEarlierRecordOutdated(attempt, container) {
		return []action.Action{action.Serve{Key: key, Epoch: attempt.Epoch(), Container: container}}
	}
	if !isRecordedAsEarlier(attempt, container) || container.Reason == runtime.Paused {
		return nil
	}

	wasHealthy := !attempt.OldInstance.HealthyAt.IsZero()
	if wasHealthy && container.Health == runtime.Unhealthy {
		why := reason.New(reason.Unhealthy, container.HealthReport)
		return []action.Action{s.stopAction(container, why)}
	}
	return nil
}

// isRecordedAsEarlier reports whether the container is recorded as the slot's old instance, and has not restarted since.
func isRecordedAsEarlier(attempt *record.Assignment, container *action.Container) bool {
	earlier := attempt.OldInstance
	return earlier != nil && earlier.ContainerID == container.ID && !container.StartedAt.After(earlier.StartedAt)
}

// isEarlierRecordOutdated reports whether the record lacks the old instance, or does not show yet that it is healthy.
func isEarlierRecordOutdated(attempt *record.Assignment, container *action.Container) bool {
	if !isRecordedAsEarlier(attempt, container) {
		return true
	}
	return attempt.OldInstance.HealthyAt.IsZero() && container.Health == runtime.Healthy
}

// findEarlierInstance returns the running container from an older attempt that still serves the slot on this node, or
// nil. It prefers the container named in the assignment, and otherwise picks the newest.
func (s *State) findEarlierInstance(
	key record.SlotKey, attempt *record.Assignment, containers []action.Container,
) *action.Container {
	var current *action.Container
	if attempt.Owner() == s.Self {
		current = action.ContainerOf(attempt, containers)
	}

	var newest *action.Container
	for i := range containers {
		container := &containers[i]
		fromOlderAttempt := container != current && container.Labels.Epoch < attempt.Epoch()
		if !fromOlderAttempt || container.State != runtime.Running {
			continue
		}
		if s.whyStop(key, attempt, container) != nil {
			continue // about to be stopped
		}

		if attempt.OldInstance != nil && attempt.OldInstance.ContainerID == container.ID {
			return container
		}
		if newest == nil || container.Labels.Epoch > newest.Labels.Epoch {
			newest = container
		}
	}
	return newest
}

// Restarts counts how often a node has restarted the old instance of a slot. The count is kept only in memory.
type Restarts struct {
	Epoch uint64    // the epoch of the old instance
	Count int       // how many restarts there were in a row
	At    time.Time // when the last restart was
}

// restartEarlierInstance handles an old instance that stopped running while it was still serving its slot during an
// update. It restarts the instance according to the restart policy of the instance's own job version, or records that
// it no longer serves.
func (s *State) restartEarlierInstance(
	key record.SlotKey, attempt *record.Assignment, containers []action.Container,
) []action.Action {
	earlier := attempt.OldInstance
	spec := s.Jobs[key.Job].SpecOf(earlier.Hash)
	if spec == nil || s.DrainExpired {
		return abandonEarlierInstance(key, attempt)
	}

	exit := s.lastEarlierExit(key, earlier.Epoch, containers)
	decision := runtime.AfterExit(*spec, exit.code, exit.restarts)
	if decision.State != api.Running {
		return abandonEarlierInstance(key, attempt)
	}

	// Record that the instance is down first. A later pass restarts it.
	recordedAsRunning := !earlier.StartedAt.IsZero()
	if attempt.State.Final() && recordedAsRunning {
		return []action.Action{action.Serve{Key: key, Epoch: attempt.Epoch(), Restart: true}}
	}

	// Wait out the restart delay. If more than the whole delay remains, the clock was set back.
	remaining := exit.at.Add(decision.Delay).Sub(s.Now)
	if remaining > 0 && remaining <= decision.Delay {
		return nil
	}
	if s.Overcommitted {
		return nil
	}
	return []action.Action{action.Start{Key: key, Epoch: earlier.Epoch, Restarts: exit.restarts + 1, Earlier: true}}
}

// abandonEarlierInstance returns the action that records that no old instance serves the slot anymore.
func abandonEarlierInstance(key record.SlotKey, attempt *record.Assignment) []action.Action {
	if !attempt.State.Final() {
		return nil // only the owner of an unfinished attempt writes its record
	}
	return []action.Action{action.Serve{Key: key, Epoch: attempt.Epoch()}}
}

// earlierExit describes the last exit of a slot's old instance.
type earlierExit struct {
	code     int
	at       time.Time // when the restart delay begins
	restarts int       // how many restarts in a row came before
}

// lastEarlierExit returns the most recent exit of the old instance with the given epoch. The exit counts as a failure if
// the container is gone or was asked to stop.
func (s *State) lastEarlierExit(key record.SlotKey, epoch uint64, containers []action.Container) earlierExit {
	history := s.EarlierRestarts[key]
	if history.Epoch != epoch {
		history = Restarts{} // the history is that of another instance
	}

	exit := earlierExit{code: failureExitCode, restarts: history.Count}
	for _, container := range containers {
		if container.Labels.Epoch != epoch || container.State != runtime.Exited {
			continue
		}
		if container.FinishedAt.Before(exit.at) {
			continue
		}

		exit.at = container.FinishedAt
		if _, stopRequested := s.StopRequested[container.ID]; !stopRequested {
			exit.code = container.ExitCode
		}
		if ranSteadily(&container) {
			exit.restarts = 0
		}
	}

	// If a restart was tried since, the next delay counts from that try.
	if history.At.After(exit.at) {
		exit.at = history.At
	}
	return exit
}

// ranSteadily reports whether an exited container ran long enough to reset its restart count.
func ranSteadily(container *action.Container) bool {
	return !container.StartedAt.IsZero() && container.FinishedAt.Sub(container.StartedAt) >= record.SteadyAfter
}
