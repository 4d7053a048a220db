package jobops

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// DefaultTimeout is how long a change usually waits for each job.
const DefaultTimeout = 2 * time.Minute

// A Changer changes stored jobs, waits for their tasks, and prints the changed jobs.
type Changer struct {
	Session console.Session
	Results output.Destination
	Detach  bool // do not wait for the tasks
	Timeout progress.Timeout

	Preview     preview.Flags // only for an update or a rollback
	StopTimeout *api.Duration // only for a stop or a restart; nil is that of the job

	rollbackKey string // the idempotency key of a rollback's write, or ""
}

// A Verb is the kind of a change, as its errors have it: "cannot stop web".
type Verb string

// The kinds of changes. All but an update have a method of [Changer].
const (
	VerbUpdate   Verb = "update"
	verbApply    Verb = "apply"
	verbPromote  Verb = "promote"
	verbRemove   Verb = "remove"
	verbRestart  Verb = "restart"
	verbRollBack Verb = "roll back"
	verbScale    Verb = "scale"
	verbStop     Verb = "stop"
)

// updates reports whether a change of this kind writes a specification from the user.
func (v Verb) updates() bool { return v == VerbUpdate || v == verbApply }

// ends reports whether a change of this kind ends the job's tasks.
func (v Verb) ends() bool { return v == verbStop || v == verbRemove }

// statusBefore reads what a change of this kind needs to know of the job before its write.
func (v Verb) statusBefore(ctx context.Context, c console.Client, name string) (progress.Status, error) {
	if v == verbRemove || v == verbStop || v == verbScale {
		return progress.BriefStatusOf(ctx, c, name)
	}
	return progress.StatusOf(ctx, c, name)
}

// checkedAs maps each kind of change to its name in the checklist.
var checkedAs = map[Verb]jobview.Command{
	VerbUpdate:   jobview.ByUpdate,
	verbApply:    jobview.ByUpdate, // or ByRun, for a new job
	verbPromote:  jobview.ByPromote,
	verbRemove:   jobview.ByRemove,
	verbRestart:  jobview.ByRestart,
	verbRollBack: jobview.ByRollback,
	verbScale:    jobview.ByScale,
	verbStop:     jobview.ByStop,
}

// A Change has the steps in which one kind of change differs from the others.
type Change struct {
	Verb  Verb
	Write func(ctx context.Context, c console.Client, name string) (api.Written, error)
	Wait  func(ctx context.Context, j *progress.Job, before progress.Status) error
	// Unchanged returns the message for a write that changed nothing. If it is nil, no message is printed.
	Unchanged func(api.Job) string
	// Accept lists the risks that the user has asked for with this kind of change.
	Accept []api.WarningCode

	// prepare runs before the first write, unless it is nil.
	prepare func(ctx context.Context, c console.Client) error
	// isUpToDate reports whether a job needs no write. It may be nil.
	isUpToDate func(name string) bool
	// warn runs before the write to each job, unless it is nil.
	warn func(ctx context.Context, c console.Client, name string, old api.Job)
	// inPlace may begin to restart the job's tasks in their containers, which takes the place of Write and Wait. It may be nil.
	inPlace func(ctx context.Context, c console.Client, j *progress.Job, before progress.Status) (*progress.RollingRestart, error)
}

// A pendingChange is a write that the cluster has accepted, with the job's status before it and the waiter for its tasks.
type pendingChange struct {
	api.Written
	before  progress.Status
	job     *progress.Job
	restart *progress.RollingRestart // nil unless the tasks restart in place; then nothing was written
	skipped bool                     // the job was up to date, so nothing was written
}

func (ch Changer) report() output.Reporter { return ch.Session.Env.Report() }

func (ch Changer) deployer() deploy.Deployer { return deployview.NewDeployer(ch.Session, ch.Results) }

// Apply writes change to all named jobs, and then waits for each. A job that fails does not stop the others.
func (ch Changer) Apply(ctx context.Context, change Change, names []string) error {
	if ch.Preview.DryRun {
		return ch.dryRun(ctx, change, names)
	}

	out := &output.Collector[api.Job]{Out: ch.Results.To, Printer: jobview.Printer(ch.Session.Env), Options: ch.Results.Options}
	return ch.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		c = ch.client(c, change)
		if change.prepare != nil {
			if err := change.prepare(ctx, c); err != nil {
				return err
			}
		}

		var risks []api.Warning
		var ending []api.Job
		write := func(ctx context.Context, name string) (pendingChange, error) {
			w, err := ch.begin(ctx, c, change, name)
			risks = append(risks, w.Warnings...)
			if err == nil && change.Verb.ends() {
				ending = append(ending, w.before.Job)
			}
			return w, err
		}

		warn := sync.OnceFunc(func() { preview.Warn(ch.report(), risks, ending...) })
		finish := func(w pendingChange) (output.List[api.Job], error) {
			warn() // all jobs are written by now
			return ch.finish(ctx, c, change, w)
		}
		return console.ChangeAll(ctx, string(change.Verb), names, out, write, finish)
	})
}

// client returns c with the overrides of the change and of the command's flags.
func (ch Changer) client(c console.Client, change Change) console.Client {
	return preview.Accepting(ch.Preview.Client(c), change.Accept...)
}

// begin makes the change to the named job, and does not wait for its tasks.
func (ch Changer) begin(ctx context.Context, c console.Client, change Change, name string) (w pendingChange, err error) {
	w.job = &progress.Job{Waiter: console.NewWaiter(ch.Session.Env, c, ch.Timeout.Limit), Name: name, Removal: change.Verb == verbRemove}
	w.before, err = change.Verb.statusBefore(ctx, c, name)
	if change.isUpToDate != nil && change.isUpToDate(name) {
		w.Job, w.skipped = w.before.Job, true
		w.job.Before = w.Job.Generation
		w.job.Timeout = ch.Timeout.ForRollout(w.Job)
		return w, err
	}
	if change.Verb == verbApply && api.CodeOf(err) == api.JobNotFound { // the write creates it
		err = nil
	}
	if err != nil {
		return w, err
	}

	w.job.After(w.before)
	if change.warn != nil {
		change.warn(ctx, c, name, w.before.Job)
	}

	w.Job = w.before.Job
	if change.inPlace != nil {
		w.restart, err = change.inPlace(ctx, c, w.job, w.before)
	}
	asked := ch.Session.Env.Now()
	if err == nil && w.restart == nil {
		w.Written, err = change.Write(ctx, c, name)
	}
	if err != nil {
		return w, err
	}
	ch.check(ctx, c, change, w, jobview.Accepted)
	warnOfKeptImage(ch.report(), w.Written)

	w.job.Timeout = ch.Timeout.ForRollout(w.Job) + ch.timeToStop(w.before)
	if w.restart == nil {
		w.job.Stored(w.Written, ch.Session.Env.Now().Sub(asked))
	}
	if change.Unchanged != nil && w.Existed && w.Job.ETag == w.before.Job.ETag { // with another ETag, an earlier try changed it
		ch.report().Notef("%s", change.Unchanged(w.Job))
	}
	return w, nil
}

// warnOfKeptImage warns if a write should have given a job the newest image, but the lookup has failed.
func warnOfKeptImage(report output.Reporter, w api.Written) {
	if w.Unresolved != "" && w.Job.Digest != "" {
		report.Warnf("%s keeps its current image: %v: %s", w.Job.Name, preview.ErrUnresolved, w.Unresolved)
	}
}

// finish waits for the tasks of a changed job, warns of what is amiss with it, and returns it for printing.
func (ch Changer) finish(ctx context.Context, c console.Client, change Change, w pendingChange) (output.List[api.Job], error) {
	if err := ch.await(ctx, change, w); err != nil {
		ch.check(ctx, c, change, w, jobview.Failed)
		return output.List[api.Job]{}, err
	}
	if change.Verb == verbRemove { // there is nothing left to ask for
		return output.One(w.Job)
	}

	ch.check(ctx, c, change, w, jobview.Succeeded)
	ch.showCanaries(ctx, c, change, w)
	return jobview.ChangedJob(ctx, c, w.Job, ch.Results.Options.Format)
}

// check runs a stage of the checklist for one changed job.
func (ch Changer) check(ctx context.Context, c console.Client, change Change, w pendingChange, at jobview.Stage) {
	write := jobview.Write{
		By: checkedAs[change.Verb], Jobs: []api.Job{w.Job}, Before: []api.Job{w.before.Job}, Detached: ch.Detach, Report: ch.report(),
	}
	if isNew := w.before.Job.Name == ""; isNew {
		write.By = jobview.ByRun
	}
	write.Check(ctx, c, at)
}

// await waits for the tasks of a changed job, as far as the command does that.
func (ch Changer) await(ctx context.Context, change Change, w pendingChange) error {
	switch {
	case w.restart != nil:
		return w.restart.Finish(ctx, ch.Detach)
	case w.Job.Schedule != "" && (change.Verb.updates() || change.Verb == verbRollBack): // only the next run is affected
		jobview.PrintNextRun(ch.Session.Env, w.Job)
	case !ch.Detach:
		return change.Wait(ctx, w.job, w.before)
	}
	return nil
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
