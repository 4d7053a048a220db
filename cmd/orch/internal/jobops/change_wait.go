package jobops

// This file has what follows the writes of a change: the waits for its tasks, and its result.

import (
	"context"
	"strings"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// awaitAll prints the warnings of the writes, and waits for the tasks of all jobs at the same time. It sets the error of each change.
func (ch Changer) awaitAll(ctx context.Context, change Change, pending []*pendingChange) {
	var risks []api.Warning
	var ending []api.Job
	for _, w := range pending {
		risks = append(risks, w.Warnings...)
		if change.Verb.ends() {
			ending = append(ending, w.before.Job)
		}
	}
	preview.Warn(ch.report(), risks, ending...)

	var waits sync.WaitGroup
	for _, w := range pending {
		waits.Go(func() { w.err = ch.await(ctx, change, *w) })
	}
	waits.Wait()
}

// await waits for the tasks of a changed job, as far as the command does that.
func (ch Changer) await(ctx context.Context, change Change, w pendingChange) error {
	if w.restart != nil {
		return w.restart.Finish(ctx, ch.Detach)
	}
	if ch.Detach || change.Verb.affectsOnlyNextRun(w.Job) {
		return nil
	}
	return change.Wait(ctx, w.job, w.before)
}

// checkResults warns of what is amiss with the jobs whose waits are over.
func (ch Changer) checkResults(ctx context.Context, c console.Client, change Change, pending []*pendingChange) {
	var failed, succeeded []pendingChange
	for _, w := range pending {
		switch {
		case w.err != nil:
			failed = append(failed, *w)
		case change.Verb != verbRemove: // there is nothing left to ask for
			succeeded = append(succeeded, *w)
		}
	}

	for _, w := range succeeded {
		if change.Verb.affectsOnlyNextRun(w.Job) {
			jobview.PrintNextRun(ch.Session.Env, w.Job)
		}
	}
	ch.check(ctx, c, change, jobview.Failed, failed...)
	ch.check(ctx, c, change, jobview.Succeeded, succeeded...)
}

// finish returns a job whose wait is over for printing.
func (ch Changer) finish(ctx context.Context, c console.Client, change Change, w pendingChange) (output.List[api.Job], error) {
	if w.err != nil {
		return output.List[api.Job]{}, w.err
	}
	if change.Verb == verbRemove {
		return output.One(w.Job)
	}

	ch.showCanaries(ctx, c, change, w)
	return jobview.ChangedJob(ctx, c, w.Job, ch.Results.Options.Format)
}

// pastTense has the word with which the result of each kind of change begins.
var pastTense = map[Verb]string{
	VerbUpdate:   "Updated",
	verbApply:    "Applied",
	verbPromote:  "Promoted",
	verbRemove:   "Removed",
	verbRestart:  "Restarted",
	verbRollBack: "Rolled back",
	verbScale:    "Scaled",
	verbStop:     "Stopped",
}

// maxNamed is the largest number of unsuccessful jobs that the result of a change names.
const maxNamed = 10

// reportResult prints the last line of a change of several jobs. If only writes have failed, their errors come last instead.
func (ch Changer) reportResult(verb Verb, jobs int, pending []*pendingChange, err error) {
	var failed []string
	for _, w := range pending {
		if w.err != nil {
			failed = append(failed, w.job.Name)
		}
	}

	switch {
	case err == nil:
		ch.report().Notef("%s %d jobs", pastTense[verb], jobs)
	case len(failed) > maxNamed:
		ch.report().Notef("%d of %d jobs did not reach the requested state. See: orch jobs", len(failed), jobs)
	case len(failed) > 0:
		ch.report().Notef("%d of %d jobs did not reach the requested state: %s", len(failed), jobs, strings.Join(failed, ", "))
	}
}

// showCanaries says how to go on if the changed job has canaries. After an update it first watches their requests.
func (ch Changer) showCanaries(ctx context.Context, c console.Client, change Change, w pendingChange) {
	job := w.Job
	if job.Update.Canary == 0 {
		return
	}
	if change.Verb.updates() && !ch.Detach && !w.skipped {
		jobview.WatchCanaries(ctx, ch.report(), c, job)
	}
	ch.report().Notef("%s is paused at the canary. See: orch stats %[1]s · To continue: orch promote %[1]s · To undo: orch rollback %[1]s",
		job.Name)
}

// UntilReached waits until the tasks of a changed job are as it specifies, and those with a template hash in old are replaced. It
// does not wait for a job that was stopped before, since a change does not start it.
func UntilReached(ctx context.Context, j *progress.Job, before progress.Status, old map[string]bool) error {
	if before.Stopped() {
		j.Report().Notef("%s remains stopped. To start it: orch restart %s", j.Name, j.Name)
		return nil
	}
	return j.UntilReached(ctx, old)
}

func untilGone(ctx context.Context, j *progress.Job, before progress.Status) error {
	return j.UntilGone(ctx, before)
}
