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
	stopped []string      // orphans that were stopped because they wrote to the service's data

	// These are set if the job was stopped for its pre_start.
	etag     string          // the ETag of the stopped job
	replaces map[string]bool // the template hashes of the tasks that ran before the stop
}

// apply rolls out all services of the plan. If they all succeed, it removes moved domains from their previous jobs and cleans up the
// orphans, which are the project's jobs that the plan no longer contains. After a failure it skips both steps, so the old jobs keep
// serving.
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
	result.Rollback = a.plan.target != nil
	for _, s := range a.rollouts {
		if s.changed {
			result.Changed++
		}
	}
	a.observer.Observe(result)

	return a.cleanUpOrphans(ctx, c, orphans)
}

// rollOutAll rolls out all services concurrently and waits for them to finish. The results are left in a.rollouts.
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

// failures returns the errors of the failed rollouts, or nil if all succeeded. After a failure it also reports the unfinished work: old
// jobs that remain stopped, and domains that have not moved to their new service.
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

	// withDomainsKept appends the domains that are still waiting to move after the job's own domains.
	for _, job := range a.plan.Jobs() {
		if kept := a.plan.withDomainsKept(job).Domains[len(job.Domains):]; len(kept) > 0 {
			a.observer.Observe(DomainsKept{Job: job.Name, Domains: domainNames(kept)})
		}
	}
	return errs
}

// rollOut deploys one service. It waits for the service's dependencies, stops obsolete jobs that write to the same data, writes the
// service's job, and waits for the new tasks.
func (a *applier) rollOut(ctx context.Context, c console.Client, s *rollout) error {
	if err := a.awaitDependencies(ctx, s); err != nil {
		return err
	}
	watch := a.watch(c, s)

	// The old writers of the service's data have to be gone before its first step or task starts.
	for _, orphan := range a.plan.stopBefore[s.Job.Name] {
		if err := a.stopFirst(ctx, watch.Waiter, orphan, s.Name); err != nil {
			return err
		}
		s.stopped = append(s.stopped, orphan)
	}

	write := a.writeAfterPreStart
	if a.plan.purpose == toPromote {
		write = a.promote
	}
	oldTemplates, err := write(ctx, c, s, watch)
	if err != nil {
		return err
	}
	if !a.watches(s) {
		watch.NotWatched()
		return nil
	}

	err = watch.UntilReached(ctx, oldTemplates)
	if err == nil {
		return a.checkRequests(ctx, c, s)
	}

	// A service counts as failed even if its task exits with code 0. Point that case out to the user.
	if errors.Is(err, exit.Status(exit.Failed)) && s.Job.Type == api.ServiceJob && hasCleanExit(ctx, c, s.Job.Name) {
		a.observer.Observe(ServiceExited{Job: s.Job.Name})
	}
	return err
}

// awaitDependencies waits until the service's depends_on conditions are met. If a dependency fails first, it returns that dependency's exit
// code.
func (a *applier) awaitDependencies(ctx context.Context, s *rollout) error {
	for _, after := range s.After {
		dependency := a.rollouts[after.Service]
		if dependency == nil { // excluded by --no-deps
			continue
		}

		// Announce the wait only if the dependency is still rolling out.
		select {
		case <-dependency.done:
		default:
			a.observer.Observe(DependencyAwaited{Job: s.Job.Name, Dependency: after.Service})
		}

		if err := dependency.awaitCondition(after.Condition); err != nil {
			a.observer.Observe(RolloutSkipped{Job: s.Job.Name, Dependency: after.Service, Interrupted: ctx.Err() != nil})
			return exit.Status(exit.Code(err))
		}
	}
	return nil
}

// watch returns a watcher for the service's tasks. The watcher also waits for the tasks to become healthy or to complete if the options or
// a dependent service require it.
func (a *applier) watch(c console.Client, s *rollout) *progress.Job {
	j := a.observer.Watch(c, s.Job.Name, a.opts.Timeout.Limit)
	j.Stable = time.Second
	j.AfterFailure = s.Job.Monitor()
	j.Monitor = initialMonitorPeriod(s.Job, a.plan.stored[s.Job.Name])
	j.Healthy = a.opts.WaitHealthy || a.plan.hasDependent(s.Name, compose.Healthy)
	j.Ended = a.plan.hasDependent(s.Name, compose.Ended)
	j.Runs = func() { close(s.runs) }
	return j
}

// watches reports whether the command should wait for the service's tasks. It never waits for a scheduled job, or for a stopped job in a
// promotion. With --detach, it waits only if another service depends on this one.
func (a *applier) watches(s *rollout) bool {
	staysStopped := a.plan.purpose == toPromote && isStopped(a.plan.stored[s.Job.Name])
	return s.Job.Schedule == "" && !staysStopped && (!a.opts.Detach || a.plan.hasDependent(s.Name, ""))
}

// initialMonitorPeriod returns how long the deploy command itself must monitor the job's new tasks for failures. Nodes monitor a task only
// if it replaces a working one, so the command does it when the stored job is missing or has no running tasks.
func initialMonitorPeriod(job, stored api.Job) time.Duration {
	if job.Replicas == 0 || stored.Status != nil && stored.Status.Running > 0 {
		return 0
	}
	return job.Monitor()
}

// awaitCondition blocks until the service meets the given depends_on condition, so that a dependent service can start. If the rollout
// finishes without meeting the condition, until returns the rollout's error.
func (s *rollout) awaitCondition(condition string) error {
	if condition == compose.Healthy || condition == compose.Ended {
		<-s.done
		return s.err
	}

	select {
	case <-s.runs: // do not wait for health, which may require the dependent service
		return nil
	case <-s.done:
	}

	select {
	case <-s.runs: // both channels may be closed; tasks that have started satisfy the condition
		return nil
	default:
		return s.err
	}
}

// hasCleanExit reports whether any task of the job has exited with code 0.
func hasCleanExit(ctx context.Context, c console.Client, job string) bool {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	tasks, _ := c.Tasks(ctx, api.TaskFilter{Job: job, All: true}) // an error only costs the user a hint
	return slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ExitCode != nil && *t.ExitCode == 0 })
}
