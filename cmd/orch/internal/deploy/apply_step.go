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

// A step is a batch job that runs at most once and must succeed before the command continues. A command never stops a running step.

// labelRun is set to a random value, so that every write of a step starts a new run.
const labelRun = "orch.run"

// placeWait is how long a step may wait for a node before it is given up.
const placeWait = 20 * time.Second

// A stepOutcome is the outcome of waiting for a step.
type stepOutcome int

const (
	stepMayRun    stepOutcome = iota // the wait ended, but the step may still be running
	stepSucceeded                    // all its tasks are complete
	stepFailed                       // the step finished unsuccessfully or was rejected
	stepUnplaced                     // no node accepted the step, so it was stopped to keep it from running later
)

// A stepRunner runs steps and waits for them to finish.
type stepRunner struct {
	waiter  *progress.Waiter
	observe func(Event)
}

func newStepRunner(observer Observer, c console.Client, timeout time.Duration) stepRunner {
	return stepRunner{waiter: observer.Waiter(c, timeout), observe: observer.Observe}
}

// run starts a new run of the step's job and waits for it to finish. The error is nil only if the outcome is stepSucceeded.
func (r stepRunner) run(ctx context.Context, job api.Job) (stepOutcome, error) {
	if ctx.Err() != nil {
		return stepFailed, ctx.Err()
	}

	job.Labels = maps.Clone(job.Labels)
	job.Labels[labelRun] = rand.Text()
	writeCtx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	written, err := r.waiter.Service.Put(writeCtx, job, api.WriteOptions{KeepDigest: true})
	if err == nil {
		return r.await(ctx, written.Job)
	}

	// Unless the cluster clearly rejected the job, assume that it was stored and only the response was lost.
	outcome := stepMayRun
	if slices.Contains([]api.Code{api.Invalid, api.Forbidden, api.NewerRelease, api.TableFull}, api.CodeOf(err)) {
		outcome = stepFailed
	}
	return outcome, fmt.Errorf("cannot run %s: %w", job.Name, err)
}

// await waits for the current run of a stored step to finish, streams its output, and reports any failure to the observer. A task on an
// unreachable node counts as still running. An attended job, which is used here only to pull an image, succeeds as soon as its container is
// running.
func (r stepRunner) await(ctx context.Context, job api.Job) (stepOutcome, error) {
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

// leaveRunning tells the user that the named job is still running although the wait for it ended with err. It returns the "waiting" exit
// status for a timeout, and any other error unchanged.
func (r stepRunner) leaveRunning(name, state string, err error) error {
	if !errors.Is(err, progress.ErrTimeout) {
		r.observe(StepUnwatched{Step: name})
		return err
	}
	r.observe(StepTimedOut{Step: name, State: state, After: r.waiter.Timeout})
	return exit.Status(exit.Waiting)
}

// A stepWatch polls a step to determine its outcome.
type stepWatch struct {
	w        *progress.Waiter
	job      api.Job
	placedAt time.Time // when the step last had a task on a node, or when the wait began
	state    string    // the status of the step's first incomplete task, for messages
	end      stepOutcome
	output   *stepOutput // nil if the output is not printed
}

// poll checks the step's tasks once and reports whether the outcome in s.end is final. If no node has accepted the step within placeWait,
// poll stops the step's job, and a later call reports the outcome.
func (s *stepWatch) poll(ctx context.Context) (bool, error) {
	job, err := s.w.Service.Job(ctx, s.job.Name)
	removed := api.CodeOf(err) == api.JobNotFound
	switch {
	case err != nil && !removed:
		return false, err
	case !removed && job.ID != s.job.ID:
		// This is a different run. A newer run has replaced ours; an older one means that the node has not caught up yet.
		s.end = stepMayRun
		return job.CreatedAt.After(s.job.CreatedAt), nil
	}

	tasks, err := s.w.Service.Tasks(ctx, api.TaskFilter{Job: s.job.Name, All: true})
	if err != nil && api.CodeOf(err) != api.JobNotFound {
		return false, err
	}

	// Stream the logs of this run's tasks. A task's Life is the creation time of the run that it belongs to.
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
		// Nothing more will run. Keep the outcome stepUnplaced if an earlier poll stopped the step.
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

// count returns how many tasks of the current run have succeeded, may be running, and are waiting for a node. It also stores the status of
// the first incomplete task in s.state. A task on an unreachable node counts as active unless the job was stopped or removed, as indicated
// by the cancelled flag.
func (s *stepWatch) count(tasks []api.Task, cancelled bool) (done, active, pending int) {
	for _, t := range slices.Backward(tasks) {
		switch {
		case t.Life != s.job.CreatedAt.UnixMilli():
			// The task belongs to another run.
			continue
		case t.State == api.Complete, s.job.Attended && t.State == api.Running:
			done++
			continue
		case t.MayRun(), t.State == api.Lost && !cancelled:
			active++
		case t.State == api.Pending:
			pending++
		}

		// Once the step has been given up, preserve the reason why no node accepted it.
		if s.end != stepUnplaced {
			s.state = cmp.Or(t.Reason, string(t.State))
		}
	}
	return done, active, pending
}

// hasEnded reports whether a stored step is known to have finished. It returns false if the step's status cannot be read.
func (r stepRunner) hasEnded(ctx context.Context, job api.Job) bool {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	watch := &stepWatch{w: r.waiter, job: job, placedAt: r.waiter.Now()}
	finished, err := watch.poll(ctx)
	return err == nil && finished && watch.end != stepMayRun
}

// remove removes the job of a finished step, even after Ctrl-C. It only warns if that fails.
func (r stepRunner) remove(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), console.RequestTimeout)
	defer cancel()
	if _, err := r.waiter.Service.Remove(ctx, name, api.WriteOptions{}); err != nil && api.CodeOf(err) != api.JobNotFound {
		notices(r.observe).Warnf("cannot remove %s: %s; to retry, run: orch rm %[1]s", name, err)
	}
}
