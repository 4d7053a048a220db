package jobops

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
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

// affectsOnlyNextRun reports whether a change of this kind leaves the present tasks of the job alone, because it has a schedule.
func (v Verb) affectsOnlyNextRun(job api.Job) bool {
	return job.Schedule != "" && (v.updates() || v == verbRollBack)
}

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
	err     error                    // the result of the wait
}

func (ch Changer) report() output.Reporter { return ch.Session.Env.Report() }

func (ch Changer) deployer() deploy.Deployer { return deployview.NewDeployer(ch.Session, ch.Results) }

// Apply writes change to all named jobs, and then waits for them together. A job that fails does not stop the others.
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

		group := progress.NewGroup(console.NewWaiter(ch.Session.Env, c, ch.Timeout.Limit), names)
		var pending []*pendingChange
		write := func(ctx context.Context, name string) (*pendingChange, error) {
			w, err := ch.begin(ctx, c, change, group.Job(name))
			if err == nil {
				pending = append(pending, &w)
			}
			return &w, err
		}

		awaitAll := sync.OnceFunc(func() {
			ch.awaitAll(ctx, change, pending)
			ch.checkResults(ctx, c, change, pending)
		})
		finish := func(w *pendingChange) (output.List[api.Job], error) {
			awaitAll() // all jobs are written by now
			return ch.finish(ctx, c, change, *w)
		}
		err := console.ChangeAll(ctx, string(change.Verb), names, out, write, finish)
		if len(names) > 1 && ctx.Err() == nil {
			ch.reportResult(change.Verb, len(names), pending, err)
		}
		return err
	})
}

// client returns c with the overrides of the change and of the command's flags.
func (ch Changer) client(c console.Client, change Change) console.Client {
	return preview.Accepting(ch.Preview.Client(c), change.Accept...)
}

// begin makes the change to the job that j is to watch, and does not wait for its tasks.
func (ch Changer) begin(ctx context.Context, c console.Client, change Change, j *progress.Job) (w pendingChange, err error) {
	name := j.Name
	j.Removal = change.Verb == verbRemove
	j.RenewsTimeout = !ch.Timeout.Explicit

	w.job = j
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
	ch.check(ctx, c, change, jobview.Accepted, w)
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

// check runs a stage of the checklist for changed jobs. Several checks list the whole cluster, so the jobs are checked together.
func (ch Changer) check(ctx context.Context, c console.Client, change Change, at jobview.Stage, changes ...pendingChange) {
	created := jobview.Write{By: jobview.ByRun, Detached: ch.Detach, Report: ch.report()}
	changed := jobview.Write{By: checkedAs[change.Verb], Detached: ch.Detach, Report: ch.report()}
	for _, w := range changes {
		write := &changed
		if isNew := w.before.Job.Name == ""; isNew {
			write = &created
		}
		write.Jobs = append(write.Jobs, w.Job)
		write.Before = append(write.Before, w.before.Job)
	}

	for _, write := range []jobview.Write{created, changed} {
		if len(write.Jobs) > 0 {
			write.Check(ctx, c, at)
		}
	}
}
