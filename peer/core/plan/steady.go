package plan

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Steady selects the jobs that a tick has to plan. A job is steady, and left out, while each of its
// tasks has ended for good or runs as desired on a healthy node. It is examined again when the index
// reports a change, or when a node with one of its tasks changes. The zero value is ready to use.
type Steady struct {
	changes world.JobWatch
}

// Examine makes the next tick examine a job. It must be called whenever the [world.SlotMemory] of
// one of the job's slots changes.
func (s *Steady) Examine(job string) { s.changes.Keep(job) }

// JobsToPlan returns the jobs that are not steady, sorted by name. Jobs that this release cannot
// read are left to nodes that can.
func (s *Steady) JobsToPlan(w *world.World) []*record.Job {
	for name, job := range w.Index.With(index.Scheduled).All() {
		if w.IsDue(job) {
			s.changes.Keep(name)
		}
	}

	var toPlan []*record.Job
	names, _ := s.changes.Next(w)
	for _, name := range names {
		job := w.Index.Job(name)
		if job == nil || job.Removed || !w.Index.CanRead(name) || isSteady(w, job) {
			continue
		}
		toPlan = append(toPlan, job)
		s.changes.Keep(name)
	}

	return toPlan
}

// isSteady reports whether a job needs no scheduling until one of the changes that [Steady] follows.
func isSteady(w *world.World, job *record.Job) bool {
	if job.Lifecycle().Global {
		return false // any node can gain or lose a slot
	}
	if w.IsDue(job) || hasStaleSecrets(w, job) {
		return false
	}

	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task == nil {
			return false
		}
		if !hasEndedForGood(w, job, task) && !runsUndisturbed(w, job, task) {
			return false
		}
	}
	return true
}

// hasEndedForGood reports whether a task will not run again, whatever happens to its node.
func hasEndedForGood(w *world.World, job *record.Job, task *record.Assignment) bool {
	if !task.State.Final() || !task.IsUpToDate(job) || isFinalFailedUpdate(job, task) {
		return false
	}
	condition := w.Condition(job, task.Key)
	return condition == world.Done || condition == world.WillNotRun
}

// runsUndisturbed reports whether a task runs as desired, and no node but its own can change that.
func runsUndisturbed(w *world.World, job *record.Job, task *record.Assignment) bool {
	if world.SharesAnonymous(&job.Spec) || job.Spec.Apart != "" {
		return false // the task's place depends on other jobs
	}
	owner := w.Node(task.Owner())
	isHealthy := owner.IsSound() && owner.State == world.StateReady && !owner.Unsynced && !owner.GossipOnly
	if !isHealthy || !w.IsSettled(job, task.Key) {
		return false
	}

	// A task that is separated from its data moves as soon as another node returns.
	holders := w.Holders(job, task.Key)
	if holders != nil && !slices.Contains(holders.Nodes, owner.ID) {
		return false
	}
	if set := w.MountedAnonymous(job, task.Key); set != nil && set.Node != owner.ID {
		return false
	}

	rebalancePending := w.Now.Before(w.SlotMemoryOf(task.Key).Rebalancing.Until)
	return !rebalancePending && !policy.Anonymous(w).AwaitsMove(job, task.Key)
}

// Missed plans the jobs that are not in w.Jobs, and describes the work that they need. The result
// is "" unless [Steady] has missed a change, or counts a job as steady that is not.
func Missed(w *world.World) string {
	skipped := *w
	skipped.Jobs = slices.DeleteFunc(w.Index.SortedJobs(), func(job *record.Job) bool {
		return slices.Contains(w.Jobs, job) || !w.Index.CanRead(job.Spec.Name)
	})

	turns := map[record.SlotKey]world.Turn{}
	for _, job := range skipped.Jobs {
		for slot := range w.DesiredSlots(job) {
			if w.Condition(job, job.Slot(slot)) == world.Unserved {
				return fmt.Sprintf("%s needs a node", job.Slot(slot))
			}
		}

		addTurns(&skipped, job, turns)
		if len(turns) > 0 {
			return job.Spec.Name + " needs a place in the queue"
		}
	}

	if actions := append(Plan(&skipped), FollowSecrets(&skipped)...); len(actions) > 0 {
		return actions[0].String()
	}
	return ""
}
