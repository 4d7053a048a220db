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
}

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
		if finishing, ok := s.Finishing[container.ID]; ok {
			next[container.ID] = finishing
			continue
		}

		wasSpread := attempt != nil && attempt.Move.Spreads && attempt.Move.From == s.Self && s.Wanted(attempt.Key)
		if !wasSpread || s.Bug == planted.CutsOpenRequests {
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
	_, isStopping := s.StopRequested[container.ID]
	if jobChanged || isStopping || s.Evacuating || s.Now.Sub(finishing.Since).Abs() >= FinishTime {
		return false
	}

	// Bids offer the instance's capacity, so the node may have accepted a task that needs it.
	for _, attempt := range s.Slots {
		if attempt.Owner() == s.Self && attempt.AwaitsPreemption() {
			return false
		}
	}
	return s.HasBusyConnections(container.ID)
}
