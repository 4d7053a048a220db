package deploy

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// An applier writes the jobs of a plan, and waits for their tasks.
type applier struct {
	plan     *plan
	opts     *Options
	notes    noteStore
	observer Observer
	report   output.Reporter

	rollouts map[string]*rollout // by service
}

// A rollout tracks one service while deploy writes its job and waits for its tasks.
type rollout struct {
	compose.Service
	runs    chan struct{} // closed when all tasks run, healthy or not
	done    chan struct{} // closed when the rollout has succeeded or failed
	err     error         // why it failed; valid once done is closed
	changed bool          // deploy has changed or restarted the job
	stopped []string      // orphans that were stopped since they wrote to the service's data

	// These are set if the job was stopped for its pre_start.
	etag     string          // of the stopped job
	replaces map[string]bool // the template hashes of the tasks that ran
}

// apply rolls out all services. Only if all succeed do domains move and orphans end, so that after a failure these still serve.
func (a *applier) apply(ctx context.Context, c console.Client) error {
	reportEgress := jobview.WatchEgress(ctx, a.report, c)
	defer reportEgress()
	orphans := a.plan.orphans()

	a.rollOutAll(ctx, c)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := a.failures(); err != nil {
		return err
	}

	if err := a.releaseDomains(ctx, c, orphans); err != nil {
		return err
	}

	result := PlanApplied{Project: a.plan.Project, Services: len(a.rollouts), NewPasswords: a.plan.newPasswords}
	for _, s := range a.rollouts {
		if s.changed {
			result.Changed++
		}
	}
	a.observer.Observe(result)

	return a.endOrphans(ctx, c, orphans)
}

// rollOutAll runs the rollouts of all services at once, and waits for their ends.
func (a *applier) rollOutAll(ctx context.Context, c console.Client) {
	var jobs []string
	a.rollouts = map[string]*rollout{}
	for _, s := range a.plan.Services {
		jobs = append(jobs, s.Job.Name)
		a.rollouts[s.Name] = &rollout{Service: s, runs: make(chan struct{}), done: make(chan struct{})}
	}

	a.observer.Observe(RolloutsStarted{Jobs: jobs})
	var running sync.WaitGroup
	for _, s := range a.rollouts {
		running.Go(func() {
			defer close(s.done)
			s.err = a.rollOut(ctx, c, s)
		})
	}
	running.Wait()
	a.observer.Observe(RolloutsEnded{})
}

// failures returns the errors of the rollouts. If there are any, it reports what is left half done.
func (a *applier) failures() error {
	var errs console.ErrorList
	for _, service := range a.plan.Services {
		s := a.rollouts[service.Name]
		if s.err == nil {
			continue
		}
		errs = append(errs, s.err)
		for _, orphan := range s.stopped {
			a.observer.Observe(OldWriterKept{Orphan: orphan, Service: s.Name, Job: s.Job.Name})
		}
	}
	if len(errs) == 0 {
		return nil
	}

	for _, job := range a.plan.Jobs() {
		if kept := a.plan.withDomainsKept(job).Domains[len(job.Domains):]; len(kept) > 0 {
			a.observer.Observe(DomainsKept{Job: job.Name, Domains: domainNames(kept)})
		}
	}
	return errs
}

// rollOut takes one service from its stored job to running tasks of the planned one.
func (a *applier) rollOut(ctx context.Context, c console.Client, s *rollout) error {
	if err := a.awaitDependencies(ctx, s); err != nil {
		return err
	}
	j := a.watch(c, s)

	// The old writers of the service's data have to be gone before its first step or task starts.
	for _, orphan := range a.plan.stopBefore[s.Job.Name] {
		if err := a.stopFirst(ctx, j.Waiter, orphan, s.Name); err != nil {
			return err
		}
		s.stopped = append(s.stopped, orphan)
	}

	write := a.writeAfterPreStart
	if a.plan.purpose == toPromote {
		write = a.promote
	}
	oldTemplates, err := write(ctx, c, s, j)
	if err != nil {
		return err
	}
	if !a.watches(s) {
		j.NotWatched()
		return nil
	}

	err = j.UntilReached(ctx, oldTemplates)
	if err == nil {
		return a.checkRequests(ctx, c, s)
	}
	if errors.Is(err, exit.Status(exit.Failed)) && s.Job.Type == api.ServiceJob && hasCleanExit(ctx, c, s.Job.Name) {
		a.observer.Observe(ServiceExited{Job: s.Job.Name})
	}
	return err
}

// awaitDependencies waits until the conditions in the depends_on of s hold. It fails with the exit code of a dependency that has failed.
func (a *applier) awaitDependencies(ctx context.Context, s *rollout) error {
	for _, after := range s.After {
		dependency := a.rollouts[after.Service]
		if dependency == nil { // --no-deps has left it out
			continue
		}

		select {
		case <-dependency.done:
		default:
			a.observer.Observe(DependencyAwaited{Job: s.Job.Name, Dependency: after.Service})
		}

		if err := dependency.until(after.Condition); err != nil {
			a.observer.Observe(RolloutSkipped{Job: s.Job.Name, Dependency: after.Service, Interrupted: ctx.Err() != nil})
			return exit.Status(exit.Code(err))
		}
	}
	return nil
}

// watch returns the wait for the tasks of s, with the conditions that the user and the dependent services ask for.
func (a *applier) watch(c console.Client, s *rollout) *progress.Job {
	j := a.observer.Watch(c, s.Job.Name, a.opts.Timeout.Limit)
	j.Stable = time.Second
	j.AfterFailure = s.Job.Monitor()
	j.Monitor = firstMonitor(s.Job, a.plan.stored[s.Job.Name])
	j.Healthy = a.opts.WaitHealthy || a.plan.awaitedAs(s.Name, compose.Healthy)
	j.Ended = a.plan.awaitedAs(s.Name, compose.Ended)
	j.Runs = func() { close(s.runs) }
	return j
}

// watches reports whether the command waits for the tasks of s.
func (a *applier) watches(s *rollout) bool {
	staysStopped := a.plan.purpose == toPromote && isStopped(a.plan.stored[s.Job.Name])
	return s.Job.Schedule == "" && !staysStopped && (!a.opts.Detach || a.plan.awaitedAs(s.Name, ""))
}

// firstMonitor returns how long deploy itself watches the new tasks of job, which is stored as old or not at all. Nodes monitor only a
// task that replaces a good one.
func firstMonitor(job, old api.Job) time.Duration {
	if job.Replicas == 0 || old.Status != nil && old.Status.Running > 0 {
		return 0
	}
	return job.Monitor()
}

// until blocks until s meets a condition of depends_on, so that a service which depends on s can start. It returns the error of s if
// the rollout ends without meeting the condition.
func (s *rollout) until(condition string) error {
	if condition == compose.Healthy || condition == compose.Ended {
		<-s.done
		return s.err
	}

	select {
	case <-s.runs: // do not wait for health: s may need the dependent service to become healthy
		return nil
	case <-s.done:
	}

	select {
	case <-s.runs: // if both channels are closed, having run counts
		return nil
	default:
		return s.err
	}
}

// hasCleanExit reports whether a task of a job has ended with exit code 0.
func hasCleanExit(ctx context.Context, c console.Client, job string) bool {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	tasks, _ := c.Tasks(ctx, api.TaskFilter{Job: job, All: true}) // an error only costs the user a hint
	return slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ExitCode != nil && *t.ExitCode == 0 })
}
