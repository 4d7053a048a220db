package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// waitPerTen is the pause between two checks of a job that is waited for, for every ten of its tasks. A large job changes all the time
// while it starts, and each check goes over all of its tasks.
const waitPerTen = time.Millisecond

// WaitJob waits until a job has reached the goal, see api.Service.
func (rq *Requests) WaitJob(ctx context.Context, name string, goal api.Goal) (job api.Job, reached bool, err error) {
	known, failed := "", true
	job = api.NewJob() // if the job is gone before it was seen, only its name is known
	job.Name = name
	for {
		known = rq.Revision(ctx, name, known)
		fresh, there := rq.state.FindJob(name)
		if there {
			job = fresh
		}
		switch {
		case !there && goal != api.GoalGone:
			return job, false, world.JobNotFound(name)
		case !there:
			reached = !rq.hasTasks(ctx, name)
		case goal == api.GoalComplete && !record.LifecycleOf(&job).Batch && job.Restart.Policy == "always":
			return job, false, api.Errorf(api.Invalid, "job %s is a service that always runs: it never completes", name).
				WithHint("wait for the state \"running\" or \"gone\" instead")
		default:
			reached = isReached(job, goal)
		}
		before := failed
		failed = goal != api.GoalGone && job.Over()
		// Only a new failure counts: older clients would ask again at once, without end.
		if reached || failed && !before {
			return job, reached, nil
		}
		select {
		case <-ctx.Done():
			return job, false, nil
		case <-rq.state.Ctx.Done():
			return job, false, api.Errorf(api.NotReady, "node %s is stopping", rq.cfg.Name)
		case <-time.After(time.Duration(job.Replicas/10) * waitPerTen):
		}
	}
}

// isReached reports whether a job that exists has reached the goal.
func isReached(j api.Job, goal api.Goal) bool {
	if j.Status == nil || goal == api.GoalGone {
		return false
	}
	return j.Status.State == api.JobComplete || goal == api.GoalRunning && j.Status.State == api.JobRunning
}

// hasTasks reports whether tasks of a removed job may still run. Those of a dead node cannot be
// stopped, and do not count.
func (rq *Requests) hasTasks(ctx context.Context, name string) bool {
	tasks, err := rq.Tasks(ctx, api.TaskFilter{Job: name, All: true})
	if err != nil {
		return false // the table has forgotten even the removal
	}
	for _, t := range tasks {
		if t.MayRun() {
			return true
		}
	}
	return false
}

// Revision returns a string that changes whenever this node shows something new about a job and its
// tasks or, if job is "", about anything. Figures that only count up or down with time do not
// change it. If known is the present revision, Revision waits for the next one, until ctx ends. To
// miss no change, call it before you read the data.
func (rq *Requests) Revision(ctx context.Context, job, known string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(rq.state.Ctx, cancel)()
	return rq.state.Revisions.Next(ctx, job, known)
}
