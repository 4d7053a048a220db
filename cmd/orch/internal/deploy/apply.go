package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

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

// maxRedrawn is the largest number of services whose progress is redrawn in place on a terminal. With more, each gets one line when
// it runs.
const maxRedrawn = 20

// apply writes the job of each service once the services that it depends on are ready, and waits for its tasks. Services that do not
// depend on each other start at the same time. If all succeed, domains pass on, and --prune removes the orphans.
func (d *command) apply(ctx context.Context, cmd *cobra.Command, c cli.Client) error {
	reportEgress := jobview.WatchEgress(ctx, d.env, c)
	defer reportEgress()
	orphans := d.orphans()
	var names []string
	all := map[string]*rollout{}
	for _, s := range d.plan.Services {
		names = append(names, s.Job.Name)
		all[s.Name] = &rollout{Service: s, runs: make(chan struct{}), done: make(chan struct{})}
	}
	screen := progress.NewScreen(d.env.Stderr, names...)
	redraw := cli.CanRedraw(d.env, d.env.Stderr) && len(names) <= maxRedrawn
	var wait sync.WaitGroup
	for _, s := range all {
		wait.Go(func() {
			defer close(s.done)
			s.err = d.start(ctx, cmd, c, s, all, screen, redraw)
		})
	}
	wait.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var errs cli.ErrorList
	changed := 0
	for _, s := range d.plan.Services {
		if all[s.Name].changed {
			changed++
		}
		if err := all[s.Name].err; err != nil {
			errs = append(errs, err)
			for _, orphan := range all[s.Name].stopped {
				d.say("%s is kept, and stopped for %s. orch rm %s && orch restart %s goes back to it", orphan, s.Name, s.Job.Name, orphan)
			}
		}
	}
	if len(errs) > 0 {
		for _, s := range d.plan.Services {
			if kept := d.withDomainsKept(s.Job).Domains[len(s.Job.Domains):]; len(kept) > 0 {
				d.say("%s keeps %s until a deployment succeeds", s.Job.Name, domainList(kept))
			}
		}
		return errs
	}
	if err := d.releaseDomains(ctx, c, orphans); err != nil {
		return err
	}
	if changed == 0 && !d.newPasswords {
		d.say("%s has not changed: it was like this already", d.plan.Project)
	} else {
		d.say("%s: %s of %s changed", d.plan.Project, fmt.Sprint(changed), output.Count(len(all), "service"))
	}
	return d.endOrphans(ctx, c, orphans)
}

// endOrphans removes the orphans with --prune, and stops them in a rollback.
func (d *command) endOrphans(ctx context.Context, c cli.Client, orphans []string) error {
	if d.purpose == toRollBack {
		return d.stopAdded(ctx, c, orphans)
	}
	orphans = slices.DeleteFunc(orphans, d.sparesOneOff)
	if len(orphans) > 0 && !d.prune {
		d.say("the file does not have %s any more: --prune removes that", strings.Join(orphans, ", "))
		return nil
	}
	return d.remove(ctx, c, orphans)
}

// start rolls out one service: it waits for its dependencies, stops the orphans that write to its data, writes its job, and waits
// for its tasks.
func (d *command) start(ctx context.Context, cmd *cobra.Command, c cli.Client, s *rollout, all map[string]*rollout,
	screen *progress.Screen, redraw bool) error {
	for _, after := range s.After {
		other := all[after.Service]
		if other == nil { // --no-deps has left it out
			continue
		}
		select {
		case <-other.done:
		default:
			if redraw {
				screen.Show(s.Job.Name, []string{fmt.Sprintf("%s  waits for %s", s.Job.Name, after.Service)})
			}
		}
		if err := other.until(after.Condition); err != nil {
			screen.Show(s.Job.Name, nil)
			if ctx.Err() == nil {
				fmt.Fprintf(screen, "%s is left as it is, since it depends on %s\n", s.Job.Name, after.Service)
			}
			return exit.Status(exit.Code(err))
		}
	}
	w := cli.NewWaiter(d.env, c, time.Duration(d.timeout))
	w.Stderr, w.Redraw = screen, redraw
	for _, orphan := range d.stopBefore[s.Job.Name] {
		if err := d.stopFirst(ctx, w, orphan, s.Name); err != nil {
			return err
		}
		s.stopped = append(s.stopped, orphan)
	}
	j := &progress.Job{Waiter: w, Name: s.Job.Name, Stable: time.Second, AfterFailure: s.Job.Monitor(), Short: true, Screen: screen,
		Runs: func() { close(s.runs) }}
	j.Healthy = d.allHealthy || d.awaitedAs(s.Name, compose.Healthy)
	j.Ended = d.awaitedAs(s.Name, compose.Ended)
	j.Monitor = firstMonitor(s.Job, d.jobs[s.Job.Name])
	write := d.writeAfterPreStart
	if d.purpose == toPromote {
		write = d.promote
	}
	old, err := write(ctx, cmd, c, s, j)
	if err != nil {
		return err
	}
	if !d.watches(s) {
		j.NotWatched()
		return nil
	}
	err = j.UntilReached(ctx, old)
	if err == nil {
		return d.checkRequests(ctx, c, s, w)
	}
	if errors.Is(err, exit.Status(exit.Failed)) && s.Job.Type == api.ServiceJob && endedWell(ctx, c, s.Job.Name) {
		fmt.Fprintf(screen, "%s ended by itself, without an error. If it is to run only once, write restart: on-failure in the file\n",
			s.Job.Name)
	}
	return err
}

// watches reports whether the command waits for the tasks of s.
func (d *command) watches(s *rollout) bool {
	staysStopped := d.purpose == toPromote && isStopped(d.jobs[s.Job.Name])
	return s.Job.Schedule == "" && !staysStopped && (!d.detach || d.awaitedAs(s.Name, ""))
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

// endedWell reports whether a task of a job has ended with exit code 0.
func endedWell(ctx context.Context, c cli.Client, job string) bool {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	tasks, _ := c.Tasks(ctx, api.TaskFilter{Job: job, All: true}) // an error only costs the user a hint
	return slices.ContainsFunc(tasks, func(t api.Task) bool { return t.ExitCode != nil && *t.ExitCode == 0 })
}

// awaitedAs reports whether a service of the plan depends on the named service with the given condition. The condition "" matches any.
func (d *command) awaitedAs(name, condition string) bool {
	matches := func(a compose.Condition) bool {
		return a.Service == name && (condition == "" || a.Condition == condition)
	}
	return slices.ContainsFunc(d.plan.Services, func(s compose.Service) bool { return slices.ContainsFunc(s.After, matches) })
}

// write stores the job of s, and restarts it if it was stopped, has ended for good or has failed. It returns the template hashes of
// the running tasks that have to be replaced.
func (d *command) write(ctx context.Context, cmd *cobra.Command, c cli.Client, s *rollout,
	j *progress.Job) (old map[string]bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	var before progress.Status
	_, exists := d.jobs[s.Job.Name]
	if exists {
		before, err = progress.StatusOf(ctx, c, s.Job.Name)
		if err != nil {
			return nil, err
		}
		j.After(before)
	}
	if d.failedByFollowing(before.Job) {
		j.Before = before.Job.RolledBack.From // the wait reports that
		return nil, nil
	}
	s.KeepReservation(d.jobs[s.Job.Name])
	asked := d.env.Now()
	o := d.options(s.Job)
	o.IfMatch = cmp.Or(s.etag, o.IfMatch)
	w, err := d.ports.put(ctx, c, d.withDomainsKept(s.Job), o)
	if err == nil {
		err = d.checkSent(s.Job, w.Job)
	}
	if err != nil {
		return nil, err
	}
	s.changed = !exists || w.Job.ETag != before.Job.ETag || d.ports.gaveUp(s.Job.Name) || len(d.passedOn(s.Job.Name)) > 0
	j.Retried = d.mayRetry(s.Job) && w.Job.Template == before.Job.Template && before.ShouldRetry()
	d.forgetPull(w.Job)
	w, err = d.restartIfDue(ctx, c, s, before, w, j)
	if err != nil {
		return nil, err
	}
	if s.changed {
		j.Stored(w, d.env.Now().Sub(asked))
	}
	j.Timeout = cli.RolloutTimeout(cmd, j.Timeout, w.Job)
	if !exists || w.Job.Type == api.BatchJob {
		return nil, nil
	}
	old = before.Templates()
	maps.Copy(old, s.replaces)
	delete(old, w.Job.Template)
	s.changed = s.changed || len(old) > 0 || d.followed[s.Job.Name] // one of its secrets has changed
	return old, nil
}

// restartIfDue restarts the job of s, which had the status before and was written as w, if the write alone does not bring the tasks
// that the command wants. It returns the last write.
func (d *command) restartIfDue(ctx context.Context, c cli.Client, s *rollout, before progress.Status, w api.Written,
	j *progress.Job) (api.Written, error) {
	if before.Job.Name == "" {
		return w, nil
	}
	if j.Retried || s.staysDown(before, w.Job) {
		s.changed = true
		if d.purpose == toRollBack && w.Job.Schedule != "" { // a rollback resumes the schedule, and begins no run
			return c.Restart(ctx, w.Job.Name, api.WriteOptions{NoRun: true})
		}
		return restartJob(ctx, c, w.Job, j.Retried)
	}
	if !d.recreates(s.Service) || w.Job.Template != before.Job.Template {
		return w, nil
	}
	if w.Job.Update.Canary > 0 {
		tell(j.Waiter, "%s keeps its tasks, since it waits at its canaries: --canary 0 replaces all", w.Job.Name)
		return w, nil
	}
	s.changed = true
	return c.Restart(ctx, w.Job.Name, api.WriteOptions{IfMatch: w.Job.ETag})
}

// restartJob starts a job again. One that is retried keeps its complete tasks complete, since it is stopped first.
func restartJob(ctx context.Context, c cli.Client, job api.Job, retried bool) (api.Written, error) {
	if retried && job.Type == api.BatchJob {
		if w, err := c.Stop(ctx, job.Name, api.WriteOptions{}); err != nil {
			return w, err
		}
	}
	return c.Restart(ctx, job.Name, api.WriteOptions{})
}

// mayRetry reports whether job exists, and is restarted if it has failed. A rollback does not repeat a scheduled run.
func (d *command) mayRetry(job api.Job) bool {
	_, exists := d.jobs[job.Name]
	return exists && (d.purpose != toRollBack || job.Schedule == "")
}

// ended reports whether no task of j runs and none will start again by itself.
func ended(j api.Job) bool { return j.Over() || j.Status != nil && j.Status.Over }

// remove removes the named jobs and waits until their tasks have ended. Their volumes stay.
func (d *command) remove(ctx context.Context, c cli.Client, names []string) error {
	var errs cli.ErrorList
	for _, name := range names {
		before, err := progress.StatusOf(ctx, c, name)
		if err == nil {
			_, err = c.Remove(ctx, name, api.WriteOptions{})
		}
		if api.CodeOf(err) == api.JobNotFound {
			continue
		}
		if err == nil {
			j := &progress.Job{Waiter: cli.NewWaiter(d.env, c, time.Duration(d.timeout)), Name: name, Short: true}
			err = j.UntilGone(ctx, before)
		}
		if err != nil && !errors.As(err, new(exit.Status)) {
			err = fmt.Errorf("cannot remove %s: %w", name, err)
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		d.say("%s removed", name)
	}
	return errs.OrNil()
}

// staysDown reports whether the job of s, which had the status before, needs a restart to run after it was written.
func (s *rollout) staysDown(before progress.Status, written api.Job) bool {
	if written.ID != before.Job.ID && written.Schedule == "" {
		return false // a changed batch job is a new one, which is not stopped
	}
	return before.Stopped() || ended(before.Job) && !s.changed && s.Job.Schedule == ""
}
