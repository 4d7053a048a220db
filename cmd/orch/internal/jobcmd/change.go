package jobcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A jobChange is the common part of the commands that change jobs and then wait for their tasks, such as stop, scale and update.
type jobChange struct {
	env  *cli.Env
	verb string // for errors: "cannot stop web"
	cli.FormatFlags
	detach  bool
	timeout jobspec.Seconds
	preview preview.Flags // zero unless the command registers them
	// stopTimeout is the value of -t, or nil if that is not given.
	stopTimeout *api.Duration

	write func(ctx context.Context, c cli.Client, name string) (api.Written, error)
	wait  func(ctx context.Context, j *progress.Job, before progress.Status) error
	// unchanged returns the message for a write that changed nothing. If it is nil, no message is printed.
	unchanged func(api.Job) string

	// prepare runs before the first write, unless it is nil.
	prepare func(ctx context.Context, c cli.Client, names []string) error
	// inPlace may begin to restart the job's tasks in their containers, which takes the place of write and wait. It may be nil.
	inPlace func(ctx context.Context, c cli.Client, j *progress.Job, before progress.Status) (*progress.RollingRestart, error)
}

// register adds the flags for output and waiting to cmd, and returns it. If cmd has no RunE, its arguments become the jobs to
// change.
func (ch *jobChange) register(cmd *cobra.Command) *cobra.Command {
	if ch.timeout == 0 {
		ch.timeout = jobspec.Seconds(2 * time.Minute)
	}
	ch.FormatFlags.Register(cmd, "name")
	cmd.Flags().BoolVarP(&ch.detach, "detach", "d", false, "do not wait until the tasks are as asked")
	cmd.Flags().Var(&ch.timeout, "timeout", "how long to wait for each job; 0 waits for ever")
	if cmd.RunE == nil {
		cmd.Args, cmd.RunE = cli.JobNames, ch.run
	}
	return cmd
}

// A jobWritten is a write that the cluster has accepted, with the job's status before it and the waiter for its tasks.
type jobWritten struct {
	api.Written
	before  progress.Status
	job     *progress.Job
	restart *progress.RollingRestart // nil unless the tasks restart in place; then nothing was written
}

func (ch *jobChange) run(cmd *cobra.Command, names []string) error {
	if err := cli.CheckFormat[api.Job](&ch.FormatFlags, ch.env, cmd); err != nil {
		return err
	}
	if ch.preview.DryRun {
		return ch.dryRun(cmd, names)
	}
	out := &output.Collector[api.Job]{Out: ch.env.Stdout, Printer: jobview.Printer(ch.env), Options: ch.Options}
	return cli.WithClient(ch.env, cmd, func(ctx context.Context, c cli.Client) error {
		reportEgress := jobview.WatchEgress(ctx, ch.env, c)
		defer reportEgress()
		if ch.prepare != nil {
			if err := ch.prepare(ctx, c, names); err != nil {
				return err
			}
		}

		write := func(ctx context.Context, name string) (jobWritten, error) { return ch.begin(ctx, cmd, c, name) }
		var changed []api.Job
		defer func() { ch.warnOfAccess(ctx, c, changed) }()
		finish := func(w jobWritten) (output.List[api.Job], error) {
			changed = append(changed, w.before.Job)
			if err := ch.await(ctx, w); err != nil {
				return output.List[api.Job]{}, err
			}
			if ch.verb == "remove" { // there is nothing left to ask for
				return output.One(w.Job)
			}
			if ch.verb == "update" && w.Job.Priority != w.before.Job.Priority {
				jobview.WarnOfBarePriority(ctx, ch.env, c, jobview.ReserveByUpdate, w.Job)
			}
			if ch.verb == "scale" && !ch.detach {
				jobview.WarnOfOneNode(ctx, ch.env, c, w.Job.Name)
			}
			jobview.WarnOfPorts(ctx, ch.env, c, w.Job)
			jobview.WarnOfOpenDomains(ctx, ch.env, c, w.Job)
			if !ch.detach {
				jobview.ShowDomains(ctx, ch.env, c, w.Job)
			}
			ch.showCanaries(ctx, c, w.Job)
			return jobview.ChangedJob(ctx, c, w.Job, ch.Format)
		}
		return cli.ChangeAll(ctx, ch.verb, names, out, write, finish)
	})
}

// warnOfAccess warns of the domains that the command has opened or locked, even if it has failed to wait for the tasks. Before has the
// changed jobs as they were.
func (ch *jobChange) warnOfAccess(ctx context.Context, c cli.Client, before []api.Job) {
	if ch.verb == "remove" || ch.verb == "roll back" {
		jobview.WarnOfLostGuards(ctx, ch.env, c, before...)
	}
	if len(before) > 0 && slices.Contains([]string{"remove", "stop", "scale"}, ch.verb) {
		jobview.WarnOfLostLogins(ctx, ch.env, c, before...)
	}
}

// begin makes the change to the named job, and does not wait for its tasks.
func (ch *jobChange) begin(ctx context.Context, cmd *cobra.Command, c cli.Client, name string) (w jobWritten, err error) {
	w.job = &progress.Job{Waiter: cli.NewWaiter(ch.env, c, time.Duration(ch.timeout)), Name: name}
	w.before, err = progress.StatusOf(ctx, c, name)
	if err != nil {
		return w, err
	}
	w.job.After(w.before)

	w.Job = w.before.Job
	if ch.inPlace != nil {
		w.restart, err = ch.inPlace(ctx, c, w.job, w.before)
	}
	asked := ch.env.Now()
	if err == nil && w.restart == nil {
		w.Written, err = ch.write(ctx, c, name)
	}
	if err != nil {
		return w, err
	}

	w.job.Timeout = cli.RolloutTimeout(cmd, w.job.Timeout, w.Job) + ch.timeToStop(cmd, w.before)
	if w.restart == nil {
		w.job.Stored(w.Written, ch.env.Now().Sub(asked))
	}
	if ch.unchanged != nil && w.Existed && w.Job.ETag == w.before.Job.ETag { // with another ETag, an earlier try changed it
		fmt.Fprintln(ch.env.Stderr, ch.unchanged(w.Job))
	}
	return w, nil
}

// await waits for the tasks of a changed job, as far as the command does that.
func (ch *jobChange) await(ctx context.Context, w jobWritten) error {
	switch {
	case w.restart != nil:
		return w.restart.Finish(ctx, ch.detach)
	case w.Job.Schedule != "" && (ch.verb == "update" || ch.verb == "roll back"): // only the next run is affected
		jobview.PrintNextRun(ch.env, w.Job)
	case !ch.detach:
		return ch.wait(ctx, w.job, w.before)
	}
	return nil
}

// showCanaries says how to go on if the changed job has canaries. After an update it first watches their requests.
func (ch *jobChange) showCanaries(ctx context.Context, c cli.Client, job api.Job) {
	if job.Update.Canary == 0 {
		return
	}
	if ch.verb == "update" && !ch.detach {
		jobview.WatchCanaries(ctx, ch.env, c, job)
	}
	fmt.Fprintf(ch.env.Stderr, "%s waits at its canaries. orch stats %[1]s · orch promote %[1]s · orch rollback %[1]s\n", job.Name)
}

// untilReached waits until the tasks of a changed job are as it specifies, and those with a template hash in old are replaced. It
// does not wait for a job that was stopped before, since a change does not start it.
func untilReached(ctx context.Context, j *progress.Job, before progress.Status, old map[string]bool) error {
	if before.Stopped() {
		fmt.Fprintf(j.Stderr, "%s is stopped, and stays so. orch restart %s starts it\n", j.Name, j.Name)
		return nil
	}
	return j.UntilReached(ctx, old)
}

func untilGone(ctx context.Context, j *progress.Job, before progress.Status) error {
	return j.UntilGone(ctx, before)
}
