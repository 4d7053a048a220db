package progress

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// DefaultStable is the usual value of [Job.Stable].
const DefaultStable = time.Second

// A Job waits for the tasks of one job and shows their progress. On a terminal it redraws them in place. Elsewhere it prints a line
// for each change or, if it is Short, one at the end.
type Job struct {
	*Waiter
	Name          string
	Stable        time.Duration // how long all tasks must run before the wait succeeds
	AfterFailure  time.Duration // replaces Stable, if it is longer, once a task has failed recently
	Monitor       time.Duration // replaces Stable, if it is longer, except for Runs and Serves
	TrustsHealth  bool          // tasks that have passed a health check, and have not failed, need not run for Stable or Monitor
	WaitForRoom   bool          // go on waiting when no node takes a task
	RoomMayFree   func() bool   // reports whether the command is about to free capacity, which is worth waiting for; may be nil
	ShowPlacement bool          // say which nodes got the tasks
	Healthy       bool          // wait until the health checks of all tasks pass
	Ended         bool          // wait until all tasks have completed successfully
	Runs          func()        // called once when all tasks have run for Stable, healthy or not; may be nil
	Serves        func()        // like Runs, once the tasks are also as healthy as the wait requires; may be nil
	Feed          *Feed         // shared by the waits of a command; nil makes a feed for this job alone
	Short         bool          // show a single line, since the command waits for many jobs
	Screen        *Screen       // where to draw; nil makes a screen for this job alone
	Before        uint64        // the job's generation before the change; 0 if the job is new
	Retried       bool          // the change only restarted a failed job, so there is no version to roll back to
	Removal       bool          // the change removes the job

	// FailsIfUnhealthy ends a wait for health once a task has used up the retries of its check, as Docker Compose does.
	FailsIfUnhealthy bool
	// FailsIfUnproven does the same for a task of an unfinished update. A deploy must not set it, since only the nodes decide its result.
	FailsIfUnproven bool

	written      uint64            // the generation that the change has written
	template     string            // the template hash of that generation
	stored       string            // text that says on how many nodes the change is stored
	placement    string            // text that says which nodes got the tasks
	states       map[string]string // by task ID: its state as last printed
	total        string            // the summary, as last printed
	failures     failures
	failedBefore map[string]bool // attempts that had failed before the change; set by After
	ranBefore    string          // the attempts from before the change; set by After
	trusted      string          // the attempts whose health checks have ended the wait early, or ""
	lastLines    string          // the last log lines of a failed task, for the final report

	pause      time.Duration // the longest time until the next poll; see pollWithin
	isSettling bool          // the last poll needs confirmation, so the next one must not follow it at once

	quietSince time.Time // when the wait began, or remind last printed
	reminded   bool      // remind has printed
}

// Stored reports that the cluster has accepted the write w, which took the given time. It warns if too few nodes have the change on
// disk for it to be durable.
func (j *Job) Stored(w api.Written, took time.Duration) {
	j.written = w.Job.Generation
	j.template = w.Job.Template
	j.stored = "stored on " + output.Count(w.Disks, "node")
	subject := j.Name
	if j.Removal {
		j.stored = "removal recorded on " + output.Count(w.Disks, "node")
		subject = "the removal of " + j.Name
	}

	if ms := took.Milliseconds(); ms > 0 {
		j.print("%s %s (%d ms)", j.Name, j.stored, ms)
	} else {
		j.print("%s %s", j.Name, j.stored)
	}
	WarnOfDurability(j.Report(), subject, api.Durability{Disks: w.Disks, Wanted: w.Wanted})
}

// WarnOfDurability warns if a write, which the subject names, is stored on too few nodes.
func WarnOfDurability(report output.Reporter, subject string, stored api.Durability) {
	if stored.Disks < stored.Wanted {
		report.Warnf("%s is stored on only %d of %s so far: the change is lost if those nodes are lost before they sync",
			subject, stored.Disks, output.Count(stored.Wanted, "node"))
	}
}

// adviseBlocked says what happens next to a job of which a task cannot start.
func adviseBlocked(name string, tasks []api.Task) string {
	isRunning := func(t api.Task) bool { return t.State == api.Running }
	switch {
	case slices.ContainsFunc(tasks, func(t api.Task) bool { return t.Stays != "" }):
		return fmt.Sprintf("Existing tasks keep running until a suitable node is available. See: orch explain %s · To change: orch update %s",
			name, name)
	case slices.ContainsFunc(tasks, awaitsWriter) && slices.ContainsFunc(tasks, isRunning):
		// The usual advice to remove the job would stop the task that has the data.
		return "The other tasks keep running. See: orch explain " + name
	}
	return fmt.Sprintf("Pending tasks will start as soon as they can run. See: orch explain %s · To remove: orch rm %s", name, name)
}

// UntilReached waits until the tasks are as the job specifies. If they do not get there, it prints why and returns the exit code as
// an error. Old has the template hashes of the tasks that have to be replaced first.
func (j *Job) UntilReached(ctx context.Context, old map[string]bool) error {
	s, outcome, err := j.follow(ctx, old)

	// Warn whatever the outcome, because another writer may be the cause of a failure.
	defer j.warnOfOtherWriters(s)
	defer j.warnOfDowntime(s)
	defer j.warnOfStacking(s)

	name := j.Name
	switch {
	case outcome == RolledBack:
		j.lastLines = j.output(ctx, j.failures.rollbackCause(s))
	case err == nil || errors.Is(err, ErrTimeout):
		j.lastLines = j.output(ctx, j.failures.open(s))
	}
	switch {
	case ctx.Err() != nil:
		j.endInterrupted()
		return ctx.Err()
	case errors.Is(err, ErrTimeout) && s.Job.Type == api.BatchJob:
		j.end(s, "Timed out after %s; the job continues in the background. See: orch ps %s · To wait: orch wait --for complete --timeout 0 %s",
			j.Timeout, name, name)
		return exit.Status(exit.Waiting)
	case errors.Is(err, ErrTimeout):
		j.end(s, "Timed out after %s; the job continues in the background. See: orch ps %s · orch explain %s", j.Timeout, name, name)
		return exit.Status(exit.Waiting)
	case err != nil:
		j.clear()
		return fmt.Errorf("cannot watch %s (the change was accepted): %w", name, err)
	}
	switch outcome {
	case Blocked:
		j.end(s, "%s", adviseBlocked(name, s.Tasks))
		return exit.Status(exit.Waiting)
	case Failed:
		j.endFailed(ctx, s)
		return exit.Status(exit.Failed)
	case RolledBack:
		j.end(s, "Rolled back to the previous version: %s. See: orch logs %s · orch history %s", s.Job.RolledBack.Reason, name, name)
		return exit.Status(exit.Failed)
	case Reverted:
		j.clear()
		return api.Errorf(api.Stale, "%s was rolled back by another client", name).WithHint("to list its versions, run: orch history %s", name)
	case Silent:
		j.end(s, "The change will continue when Docker responds. See: orch nodes · orch explain %s", name)
		return exit.Status(exit.Waiting)
	case Stopped:
		j.clear()
		return api.Errorf(api.Stale, "%s was stopped by another client", name).WithHint("to start it again, run: orch restart %s", name)
	}
	if j.Short && !j.Redraw {
		j.log("%s", j.headline(s))
	}
	if extras := s.unplacedExtras(); extras > 0 {
		j.Report().Warnf("%s has its minimum, but no node can run %s that autoscaling has added. See: orch explain %[1]s",
			name, output.Count(extras, "task"))
	}
	j.warnOfTasks(s)
	return nil
}

// UntilStillReached repeats a wait that has ended early because of [Job.TrustsHealth], if a task has failed since then.
func (j *Job) UntilStillReached(ctx context.Context) error {
	if j.trusted == "" {
		return nil
	}

	limited, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	s, err := StatusOf(limited, j.Service, j.Name)
	s.Healthy = true
	if err == nil && s.Outcome() == Reached && s.attempts() == j.trusted {
		return nil
	}
	return j.UntilReached(ctx, nil)
}

// warnOfTasks prints what is amiss with tasks that run: their health cannot be checked, their data lack the latest writes, or they
// stay on a node that they should leave.
func (j *Job) warnOfTasks(s Status) {
	if i := slices.IndexFunc(s.Tasks, unchecked); i >= 0 {
		j.Report().Warnf("%s: %s", s.Tasks[i].ID, s.Tasks[i].HealthReport)
	}
	for _, t := range s.Tasks {
		if t.OlderData != "" {
			j.Report().Warnf("%s: %s", t.ID, t.OlderData)
		}
		if t.Stays != "" && s.Old != nil {
			j.Report().Warnf("%s: %s", t.ID, t.Stays)
		}
	}
}

// endInterrupted ends the wait after Ctrl-C. It offers to remove only a job that the command has created.
func (j *Job) endInterrupted() {
	command := "history"
	if j.Before == 0 {
		command = "rm"
	}
	j.clear()
	j.Report().Notef("%s continues in the background. Related commands: orch ps %[1]s · orch %s %[1]s", j.Name, command)
}

// endFailed ends the wait for a job whose tasks fail, and says what becomes of it.
func (j *Job) endFailed(ctx context.Context, s Status) {
	name := j.Name
	isUpdate := len(s.Old) > 0 && !j.Retried
	switch {
	case s.rollbackBlocked() != "":
		j.end(s, "The new version fails (see orch logs %s); %s", name, s.rollbackBlocked())
	case !s.Job.Once() && s.Job.Over():
		j.end(s, "The job will not be retried. See: orch logs %s · To retry: orch restart %s · To remove: orch rm %s", name, name, name)
	case s.Job.Once():
		j.end(s, "The job's tasks run at most once. See: orch logs %s · To rerun all: orch restart %s · To remove: orch rm %s", name, name, name)
	case slices.ContainsFunc(s.Tasks, s.failsChecks):
		j.end(s, "The unhealthy tasks keep running. See: orch ps %s · orch logs %s", name, name)
	case isUpdate && !s.oldServe():
		j.end(s, "No old task is running; the new tasks will be retried. See: orch logs %s · orch explain %s · To undo: %s",
			name, name, j.undoCommand(ctx, s))
	case isUpdate:
		j.end(s, "Old tasks keep running; the new tasks will be retried. See: orch logs %s · orch explain %s · To undo: %s",
			name, name, j.undoCommand(ctx, s))
	default:
		j.end(s, "The job will be retried. See: orch logs %s · orch explain %s · To remove: orch rm %s", name, name, name)
	}
}

// mayRollBack reports whether the job will roll back to its previous version by itself if its new tasks keep failing.
func (s Status) mayRollBack() bool {
	isUpdate := len(s.Old) > 0 && !s.retried && s.Job.Type != api.BatchJob
	return isUpdate && s.Job.RolledBack == nil && s.Job.Update.FailureAction != api.FailurePause
}

// awaitsDataCheck reports whether the nodes are about to decide if a failed update may be rolled back onto its data.
func (s Status) awaitsDataCheck() bool {
	isUndecided := s.Job.Status != nil && s.Job.Status.DataUnchecked && s.rollbackBlocked() == ""
	hasCrashed := slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return t.State == api.Failed })
	return isUndecided && hasCrashed && s.mayRollBack() && s.Job.Update.FailureAction != api.FailureContinue
}

// rollbackBlocked returns the node's explanation if the job's data rules out the rollback of a failed update, or "".
func (s Status) rollbackBlocked() string {
	if s.Job.Status == nil {
		return ""
	}
	return s.Job.Status.RollbackBlocked
}

// UntilGone waits until no task runs any more of the job whose status before it was stopped or removed is given. Tasks of a new job
// with the same name do not count.
func (j *Job) UntilGone(ctx context.Context, before Status) error {
	var incarnation int64 // 0 matches any
	for _, t := range slices.Concat(before.Tasks, before.Leaving) {
		incarnation = max(incarnation, t.Life)
		if t.State == api.Lost {
			j.Report().Warnf("task %s was on node %s, which is unreachable: the task will be stopped if the node returns", t.ID, t.NodeName)
		}
	}
	s := Status{Name: j.Name}
	var quiet silence
	err := j.watch(ctx, func(ctx context.Context) (bool, error) {
		left, err := j.Service.Tasks(ctx, api.TaskFilter{Job: j.Name, All: true})
		if err != nil && api.CodeOf(err) != api.JobNotFound {
			return false, err
		}

		// The tasks of a new job hide the old ones, so their exit cannot be confirmed.
		isNew := func(t api.Task) bool { return incarnation != 0 && t.Life > incarnation }
		recreated := slices.ContainsFunc(left, isNew)
		s.Leaving = slices.DeleteFunc(left, func(t api.Task) bool { return !t.MayRun() || isNew(t) })
		if recreated && len(s.Leaving) == 0 {
			j.clear()
			j.Report().Warnf("%s was created again, and its old tasks may still be stopping. See: orch ps %[1]s", j.Name)
			return true, nil
		}

		j.update(ctx, s)
		return len(s.Leaving) == 0 || quiet.lasts(j.Now(), s.Leaving), nil
	})
	switch {
	case err == nil && len(s.Leaving) > 0:
		j.end(s, "The tasks will stop when Docker responds. See: orch nodes · orch ps --all %s", j.Name)
		return exit.Status(exit.Waiting)
	case ctx.Err() != nil:
		j.clear()
		j.Report().Notef("The tasks of %s are stopping in the background. See: orch ps --all %s", j.Name, j.Name)
		return ctx.Err()
	case errors.Is(err, ErrTimeout):
		j.end(s, "Timed out after %s; the tasks are stopping in the background. See: orch ps --all %s", j.Timeout, j.Name)
		return exit.Status(exit.Waiting)
	case err != nil:
		j.clear()
		return fmt.Errorf("cannot watch %s (the change was accepted): %w", j.Name, err)
	}
	j.warnOfSilentNodes(ctx, before)
	return nil
}

// warnOfSilentNodes warns that a stopped service may still run on a silent node. A task that a spare has replaced is no longer listed.
func (j *Job) warnOfSilentNodes(ctx context.Context, before Status) {
	if before.Job.Type != api.ServiceJob {
		return
	}

	nodes, _ := j.Service.Nodes(ctx) // the stop has succeeded either way
	for _, n := range nodes {
		if n.Silent {
			j.Report().Warnf("node %s is silent. If it still runs a task of %s, the task will stop when the node returns", n.Name, j.Name)
		}
	}
}

// notePlacement says which nodes got the tasks, once all have one. If a single
// auction placed them all, it says how long that took.
func (j *Job) notePlacement(ctx context.Context, s Status) {
	if !j.ShowPlacement || j.placement != "" || len(s.Tasks) == 0 || len(s.Tasks) < s.wanted() {
		return
	}
	by := map[string]int{}
	for _, t := range s.Tasks {
		if t.NodeName == "" || s.isOld(t) {
			return
		}
		by[t.NodeName]++
	}
	var parts []string
	for _, node := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%s %d", node, by[node]))
	}
	j.placement = "placed: " + strings.Join(parts, ", ")
	if record, err := j.Service.Auction(ctx, s.Tasks[0].ID, 0); err == nil && len(record.Slots) == len(s.Tasks) {
		j.placement = fmt.Sprintf("placed in %s ms: %s", output.Number(record.TotalMS), strings.Join(parts, ", "))
	}
	if len(parts) <= maxShown {
		j.print("%s %s", j.Name, j.placement)
	}
}

// undoCommand returns the command that undoes a failed update. The version before the command may have failed too, or be the current one
// if nothing was written, so the version of the tasks that still run comes first.
func (j *Job) undoCommand(ctx context.Context, s Status) string {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()

	history, _ := j.Service.History(ctx, j.Name) // without it, the version before the command is the best guess
	for _, g := range history {
		if g.Generation > j.Before || g.State == "void" {
			continue
		}
		version, err := j.Service.Generation(ctx, j.Name, g.ETag)
		if err == nil && s.Old[version.Template] && s.isServedBy(version.Template) {
			return fmt.Sprintf("orch rollback %s %d", j.Name, g.Generation)
		}
	}

	if j.Before == s.Job.Generation {
		return "orch rollback " + j.Name
	}
	return fmt.Sprintf("orch rollback %s %d", j.Name, j.Before)
}
