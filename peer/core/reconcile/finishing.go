package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// An old instance may need minutes to finish its work. The slot's record no longer names it. It therefore gets no new connections,
// and holds back nothing else that happens to the slot, unless the instances must not overlap.
//
// Usually it finishes after the stop signal. A move that only spreads replicas is not urgent, so its old instance may finish its
// open requests before it gets that signal.

// FinishTime is how long an old instance may take to finish its requests.
const FinishTime = 10 * time.Minute

// NextFinishing returns the new value of [State.Finishing]. An instance stays in it until it has exited, or serves its
// slot again.
func (s *State) NextFinishing() map[string]world.Finishing {
	next := map[string]world.Finishing{}
	for i := range s.Containers {
		container := &s.Containers[i]
		if !s.isOutOfService(container) {
			continue
		}

		finishing, known := s.Finishing[container.ID]
		_, finishing.Stopping = s.StopRequested[container.ID]
		if !known {
			finishing.Labels = container.Labels
			finishing.Since = s.Now
		}
		if !known && !finishing.Stopping && s.wasSpread(container) {
			finishing.WasSpread = true
			finishing.JobVersion = s.Jobs.Get(container.Labels.Job).Version()
		}

		if known || container.Stopping || s.mayFinish(container, finishing) {
			next[container.ID] = finishing
		}
	}
	return next
}

// isOutOfService reports whether the container is still there, although its slot's record has no use for it.
func (s *State) isOutOfService(container *action.Container) bool {
	if container.State == runtime.Exited {
		return false
	}

	attempt := s.Slots[container.Key()]
	if attempt == nil || !attempt.Involves(s.Self) {
		return true
	}
	return container.Stopping && (attempt.State.Final() || attempt.ContainerID != container.ID || !s.belongsToCurrentJob(attempt.Key))
}

// wasSpread reports whether a move that spreads replicas has replaced the container, and this node has capacity to keep it.
func (s *State) wasSpread(container *action.Container) bool {
	attempt := s.Slots[container.Key()]
	movedAway := attempt != nil && attempt.Move.Spreads && attempt.Move.From == s.Self && s.Wanted(attempt.Key)
	if !movedAway || s.Overcommitted {
		return false
	}
	return s.isReplacementReady(s.Jobs.Get(attempt.Key.Job), attempt)
}

// mayFinish reports whether an old instance of a wanted slot may keep running for its open requests. An unhealthy one must stop,
// because a pool of connections would keep sending it requests that fail.
func (s *State) mayFinish(container *action.Container, finishing world.Finishing) bool {
	if !finishing.AwaitsRequests() || container.Health == runtime.Unhealthy {
		return false
	}

	job := s.Jobs.Get(container.Labels.Job)
	jobChanged := job.Version() != finishing.JobVersion || job.Hash != container.Labels.TemplateHash
	timedOut := s.Now.Sub(finishing.Since).Abs() >= FinishTime
	if jobChanged || timedOut || s.Evacuating {
		return false
	}
	return s.HasBusyConnections(container.ID)
}

// concernsStopping reports whether the action would stop or adopt a container that is already being stopped.
func concernsStopping(act action.Action) bool {
	switch act := act.(type) {
	case action.Stop:
		return act.Container.Stopping
	case action.Adopt:
		return act.Container.Stopping
	}
	return false
}

// hasInterrupted reports whether an instance whose capacity a task needs has yet to exit.
func (s *State) hasInterrupted() bool {
	for _, finishing := range s.Finishing {
		if finishing.Interrupted {
			return true
		}
	}
	return false
}
