package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A step is a batch job that runs at most once, and that has to succeed before a command goes on. No command ends a step that runs.

// labelRun has a random value, so that each write of a step begins a run of its own.
const labelRun = "orch.run"

// placeWait is how long a step may find no node.
const placeWait = 20 * time.Second

// A stepEnd says how the wait for a step has ended.
type stepEnd int

const (
	stepMayRun    stepEnd = iota // the wait has ended first
	stepSucceeded                // all its tasks are complete
	stepFailed                   // it has ended otherwise, or was refused
	stepUnplaced                 // no node took it, and it was stopped so that none does later
)

// A stepRunner runs steps, and waits for their ends.
type stepRunner struct {
	waiter  *progress.Waiter
	observe func(Event)
}

func newStepRunner(observer Observer, c console.Client, timeout time.Duration) stepRunner {
	return stepRunner{waiter: observer.Waiter(c, timeout), observe: observer.Observe}
}

// run begins a run of job, and waits for its end. The error is nil only with stepSucceeded.
func (r stepRunner) run(ctx context.Context, job api.Job) (stepEnd, error) {
	if ctx.Err() != nil {
		return stepFailed, ctx.Err()
	}

	job.Labels = maps.Clone(job.Labels)
	job.Labels[labelRun] = rand.Text()
	writing, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	written, err := r.waiter.Service.Put(writing, job, api.WriteOptions{KeepDigest: true})
	if err == nil {
		return r.await(ctx, written.Job)
	}

	end := stepMayRun // the answer may have been lost
	if slices.Contains([]api.Code{api.Invalid, api.Forbidden, api.NewerRelease, api.TableFull}, api.CodeOf(err)) {
		end = stepFailed
	}
	return end, fmt.Errorf("cannot run %s: %w", job.Name, err)
}

// await waits for the end of the run that the stored job stands for, and reports why if it does not succeed. A task on a node that is
// out of reach has not ended. An attended job succeeds once its container runs.
func (r stepRunner) await(ctx context.Context, job api.Job) (stepEnd, error) {
	watch := &stepWatch{w: r.waiter, job: job, placedAt: r.waiter.Now(), output: newStepOutput(ctx, r)}
	err := r.waiter.Poll(ctx, watch.poll)
	if err == nil && watch.end != stepMayRun {
		watch.output.drain()
	}
	printed := watch.output.stop()

	name := job.Name
	switch {
	case err != nil:
		return stepMayRun, r.leaveRunning(name, watch.state, err)
	case watch.end == stepMayRun:
		return stepMayRun, api.Errorf(api.Stale, "%s was restarted by another client", name).WithHint("deploy again")
	case watch.end == stepFailed:
		r.observe(StepFailed{Step: name, State: watch.state})
		if !printed {
			r.waiter.PrintFailure(ctx, name)
		}
		return stepFailed, exit.Status(exit.Failed)
	case watch.end == stepUnplaced:
		r.observe(StepUnplaced{Step: name, Reason: watch.state})
		return stepUnplaced, exit.Status(exit.Waiting)
	}
	return stepSucceeded, nil
}

// leaveRunning reports that the named job continues in that state, and returns the error for a wait that has ended with err.
func (r stepRunner) leaveRunning(name, state string, err error) error {
	if !errors.Is(err, progress.ErrTimeout) {
		r.observe(StepUnwatched{Step: name})
		return err
	}
	r.observe(StepTimedOut{Step: name, State: state, After: r.waiter.Timeout})
	return exit.Status(exit.Waiting)
}

// A stepWatch decides, poll by poll, how a step ends.
type stepWatch struct {
	w        *progress.Waiter
	job      api.Job
	placedAt time.Time // when a node last had a task of it, or the wait began
	state    string    // how its first task stands that is not complete
	end      stepEnd
	output   *stepOutput // nil prints none
}

// poll reads the tasks of the step, and reports whether s.end is final.
func (s *stepWatch) poll(ctx context.Context) (bool, error) {
	job, err := s.w.Service.Job(ctx, s.job.Name)
	removed := api.CodeOf(err) == api.JobNotFound
	switch {
	case err != nil && !removed:
		return false, err
	case !removed && job.ID != s.job.ID:
		s.end = stepMayRun
		return job.CreatedAt.After(s.job.CreatedAt), nil
	}

	tasks, err := s.w.Service.Tasks(ctx, api.TaskFilter{Job: s.job.Name, All: true})
	if err != nil && api.CodeOf(err) != api.JobNotFound {
		return false, err
	}
	for _, t := range tasks {
		if s.output != nil && !s.job.Attended && t.Life == s.job.CreatedAt.UnixMilli() {
			s.output.follow(t)
		}
	}

	cancelled := removed || progress.Status{Job: job}.Stopped()
	done, active, pending := s.count(tasks, cancelled)
	switch {
	case done >= s.job.Replicas:
		s.end = stepSucceeded
		return true, nil
	case active > 0:
		s.placedAt = s.w.Now()
		return false, nil
	case cancelled || pending == 0:
		s.end = cmp.Or(s.end, stepFailed)
		s.state = cmp.Or(s.state, "stopped")
		return true, nil
	case s.w.Now().Sub(s.placedAt) < placeWait:
		return false, nil
	}

	// Stop the step, or a node could run it later, while its service is writing to the same data.
	s.end = stepUnplaced
	_, err = s.w.Service.Stop(ctx, s.job.Name, api.WriteOptions{})
	return false, err
}

// count returns how many tasks of the run have succeeded, may be running, and have no node yet. It notes s.state on the way. Cancelled says
// that the job was stopped or removed, which gives up the tasks that are out of reach.
func (s *stepWatch) count(tasks []api.Task, cancelled bool) (done, active, pending int) {
	for _, t := range slices.Backward(tasks) {
		switch {
		case t.Life != s.job.CreatedAt.UnixMilli():
			continue
		case t.State == api.Complete, s.job.Attended && t.State == api.Running:
			done++
			continue
		case t.MayRun(), t.State == api.Lost && !cancelled:
			active++
		case t.State == api.Pending:
			pending++
		}

		if s.end != stepUnplaced {
			s.state = cmp.Or(t.Reason, string(t.State))
		}
	}
	return done, active, pending
}

// hasEnded reports whether the stored step job is known to have ended.
func (r stepRunner) hasEnded(ctx context.Context, job api.Job) bool {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	watch := &stepWatch{w: r.waiter, job: job, placedAt: r.waiter.Now()}
	over, err := watch.poll(ctx)
	return err == nil && over && watch.end != stepMayRun
}

// remove removes the job of a step that has ended. A failure is only a warning.
func (r stepRunner) remove(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
	defer cancel()
	if _, err := r.waiter.Service.Remove(ctx, name, api.WriteOptions{}); err != nil && api.CodeOf(err) != api.JobNotFound {
		notices(r.observe).Warnf("cannot remove %s: %s; to retry, run: orch rm %[1]s", name, err)
	}
}
