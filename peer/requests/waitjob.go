package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// waitPerTen is the pause between two checks of a job that is waited for, for every ten of its tasks. A large job changes all the time
// while it starts, and each check goes over all of its tasks.
const waitPerTen = time.Millisecond

// WaitJob waits until a job has reached the goal, see api.Service.
//
// It waits in this node's own view, and only then compares that view with the job's arbiters. One round trip thus corrects a stale
// result, and makes a correct one visible at all nodes.
func (rq *Requests) WaitJob(ctx context.Context, name string, goal api.Goal) (api.Job, bool, error) {
	w := jobWait{goal: goal, job: api.NewJob()} // if the job is gone before it was seen, only its name is known
	w.job.Name = name

	known := ""
	for {
		known = rq.Revision(ctx, name, known)
		w = rq.checkWait(ctx, w)
		if w.isOver() || w.timedOut {
			w = rq.confirmWait(ctx, w)
		}
		if w.isOver() || w.timedOut {
			return w.job, w.reached, w.err
		}

		pause := time.Duration(w.job.Replicas/10) * waitPerTen
		select {
		case <-ctx.Done():
		case <-rq.state.Ctx.Done():
			return w.job, false, api.Errorf(api.NotReady, "node %s is stopping", rq.cfg.Name)
		case <-time.After(pause):
		}
	}
}

// A jobWait is the state of a wait at its last check.
type jobWait struct {
	goal     api.Goal
	job      api.Job
	reached  bool
	failed   bool // the job will not reach the goal
	timedOut bool
	err      error
}

func (w jobWait) isOver() bool { return w.reached || w.failed || w.err != nil }

// checkWait returns the state of a wait in this node's present view.
func (rq *Requests) checkWait(ctx context.Context, last jobWait) jobWait {
	w := jobWait{goal: last.goal, job: last.job, timedOut: ctx.Err() != nil}
	name := w.job.Name
	fresh, exists := rq.state.FindJob(name)
	if exists {
		w.job = fresh
	}

	switch {
	case !exists && w.goal != api.GoalGone:
		w.err = world.JobNotFound(name)
	case !exists:
		w.reached = !rq.hasTasks(ctx, name)
	case w.goal == api.GoalComplete && !record.LifecycleOf(&w.job).Batch && w.job.Restart.Policy == "always":
		w.err = api.Errorf(api.Invalid, "job %s is a service that always runs: it never completes", name).
			WithHint("wait for the state \"running\" or \"gone\" instead")
	default:
		w.reached = isReached(w.job, w.goal)
		w.failed = !w.reached && w.goal != api.GoalGone && w.job.Over()
	}
	return w
}

// confirmWait exchanges the job's records with its arbiters, and checks the wait again. If the job has reached its goal or failed only
// meanwhile, the arbiters may not know that, so the exchange is repeated.
func (rq *Requests) confirmWait(ctx context.Context, before jobWait) jobWait {
	if !api.ValidJobName(before.job.Name) {
		return before
	}
	topic := record.JobTopic(before.job.Name)

	rq.state.LookUp(ctx, replica.Share, topic)
	after := rq.checkWait(ctx, before)

	isNews := after.reached != before.reached || after.failed != before.failed || after.job.ETag != before.job.ETag
	if isNews && (after.reached || after.failed) {
		rq.state.LookUp(ctx, replica.Share, topic)
	}
	return after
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
