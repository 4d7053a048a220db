package reconcile

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/runtime"
)

// A move that only spreads replicas is not urgent, so its old instance may finish its open requests before it gets the
// stop signal. The slot's record no longer names that instance. It therefore gets no new connections, and holds back
// nothing else that happens to the slot.

// FinishTime is how long an old instance may take to finish its requests.
const FinishTime = 10 * time.Minute

// Finishing describes an old instance that was busy when its replacement became ready.
type Finishing struct {
	Labels     runtime.Labels
	Since      time.Time
	JobVersion uint64 // of the job at that time

	Interrupted bool // a task needs its capacity
	Stopping    bool // it has been told to stop, for any reason
}

// IsOver reports whether the instance no longer waits for its requests.
func (f Finishing) IsOver() bool { return f.Interrupted || f.Stopping }

// NextFinishing returns the new value of [State.Finishing]. An instance stays in it until it has exited, or serves its
// slot again.
func (s *State) NextFinishing() map[string]Finishing {
	next := map[string]Finishing{}
	for i := range s.Containers {
		container := &s.Containers[i]
		attempt := s.Slots[container.Key()]
		if container.State == runtime.Exited || attempt != nil && attempt.Involves(s.Self) {
			continue
		}

		_, isStopping := s.StopRequested[container.ID]
		if finishing, ok := s.Finishing[container.ID]; ok {
			finishing.Stopping = isStopping
			next[container.ID] = finishing
			continue
		}

		wasSpread := attempt != nil && attempt.Move.Spreads && attempt.Move.From == s.Self && s.Wanted(attempt.Key)
		if !wasSpread || isStopping || s.Overcommitted || s.Bug == planted.CutsOpenRequests {
			continue
		}
		job := s.Jobs.Get(attempt.Key.Job)
		finishing := Finishing{Labels: container.Labels, Since: s.Now, JobVersion: job.Version()}
		if s.isReplacementReady(job, attempt) && s.mayFinish(container, finishing) {
			next[container.ID] = finishing
		}
	}
	return next
}

// mayFinish reports whether an old instance of a wanted slot may keep running for its open requests.
func (s *State) mayFinish(container *action.Container, finishing Finishing) bool {
	job := s.Jobs.Get(container.Labels.Job)
	jobChanged := job.Version() != finishing.JobVersion || job.Hash != container.Labels.TemplateHash
	timedOut := s.Now.Sub(finishing.Since).Abs() >= FinishTime
	if finishing.IsOver() || jobChanged || timedOut || s.Evacuating {
		return false
	}
	return s.HasBusyConnections(container.ID)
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
