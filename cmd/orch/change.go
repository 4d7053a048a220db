package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// changeAll calls write for each name, and then finish for each change that was
// accepted. An error does not keep the other changes from being made. It prints what
// finish returns.
func changeAll[W, T any](ctx context.Context, verb string, names []string, out *output.Collector[T],
	write func(context.Context, string) (W, error), finish func(W) (output.List[T], error)) error {
	var written []W
	var errs errorList
	for _, name := range names {
		limited, cancel := context.WithTimeout(ctx, answerLimit)
		w, err := write(limited, name)
		cancel()
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot %s %s: %w", verb, output.Shorten(name, 80), err))
			continue
		}
		written = append(written, w)
	}
	for _, w := range written {
		l, err := finish(w)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			err = out.Add(l)
		}
		if err != nil {
			errs = append(errs, err)
		}
	}
	if err := out.Flush(); err != nil {
		errs = append(errs, err)
	}
	return errs.orNil()
}

// removes makes cmd remove what its arguments name, and print what each was.
func removes[T any](env *Env, cmd *cobra.Command, p output.Printer[T], remove func(client, context.Context, string) (T, error)) *cobra.Command {
	var f formatFlags
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		out := &output.Collector[T]{Out: env.Stdout, Printer: p, Options: f.Options}
		return with(env, cmd, func(ctx context.Context, c client) error {
			write := func(ctx context.Context, name string) (T, error) { return remove(c, ctx, name) }
			return changeAll(ctx, "remove", names, out, write, func(was T) (output.List[T], error) { return output.All([]T{was}) })
		})
	}
	return withFormat[T](env, cmd, &f, "name")
}

// A jobChange is a command that changes jobs and waits until their tasks are as asked.
type jobChange struct {
	env  *Env
	verb string // for errors: "cannot stop web"
	formatFlags
	detach  bool
	timeout jobspec.Seconds

	write func(ctx context.Context, c client, name string) (api.Written, error)
	wait  func(ctx context.Context, j *progress.Job, before progress.Status) error
	// unchanged returns what to say if the job was as asked before. If it is nil, nothing is said.
	unchanged func(api.Job) string
}

// register adds the flags. Unless cmd says otherwise, its arguments are jobs.
func (ch *jobChange) register(cmd *cobra.Command) *cobra.Command {
	if ch.timeout == 0 {
		ch.timeout = jobspec.Seconds(2 * time.Minute)
	}
	ch.formatFlags.register(cmd, "name")
	cmd.Flags().BoolVarP(&ch.detach, "detach", "d", false, "do not wait until the tasks are as asked")
	cmd.Flags().Var(&ch.timeout, "timeout", "how long to wait for each job; 0 waits for ever")
	if cmd.RunE == nil {
		cmd.Args, cmd.RunE = jobNames, ch.run
	}
	return cmd
}

// A jobWritten is a change that was accepted.
type jobWritten struct {
	api.Written
	before progress.Status
	job    *progress.Job
}

func (ch *jobChange) run(cmd *cobra.Command, names []string) error {
	if err := checkFormat[api.Job](&ch.formatFlags, ch.env, cmd); err != nil {
		return err
	}
	out := &output.Collector[api.Job]{Out: ch.env.Stdout, Printer: jobPrinter(ch.env), Options: ch.Options}
	return with(ch.env, cmd, func(ctx context.Context, c client) error {
		write := func(ctx context.Context, name string) (w jobWritten, err error) {
			w.job = &progress.Job{Waiter: newWaiter(ch.env, c, time.Duration(ch.timeout)), Name: name}
			if w.before, err = progress.StatusOf(ctx, c, name); err != nil {
				return w, err
			}
			w.job.After(w.before)
			asked := ch.env.Now()
			if w.Written, err = ch.write(ctx, c, name); err == nil {
				w.job.Timeout = patience(cmd, w.job.Timeout, w.Job)
				w.job.Stored(w.Written, ch.env.Now().Sub(asked))
				if ch.unchanged != nil && w.Existed && w.Job.ETag == w.before.Job.ETag { // else an earlier try has changed it
					fmt.Fprintln(ch.env.Stderr, ch.unchanged(w.Job))
				}
			}
			return w, err
		}
		finish := func(w jobWritten) (output.List[api.Job], error) {
			if w.Job.Schedule != "" && (ch.verb == "update" || ch.verb == "roll back") { // what runs goes on as it is
				tellNextRun(ch.env, w.Job)
			} else if !ch.detach {
				if err := ch.wait(ctx, w.job, w.before); err != nil {
					return output.List[api.Job]{}, err
				}
			}
			if ch.verb == "remove" { // there is nothing left to ask for
				return output.One(w.Job)
			}
			warnOfPorts(ctx, ch.env, c, w.Job)
			return changedJob(ctx, c, w.Job, ch.Format)
		}
		return changeAll(ctx, ch.verb, names, out, write, finish)
	})
}

// patience returns how long to wait for the tasks of a changed job. If the user has not said that,
// it adds the time for which new tasks are watched before the next ones are replaced.
func patience(cmd *cobra.Command, usual time.Duration, job api.Job) time.Duration {
	if cmd.Flags().Changed("timeout") || job.Type == api.BatchJob {
		return usual
	}
	tasks := job.Replicas
	if job.Status != nil {
		tasks = max(tasks, job.Status.Wanted) // a global job has more than one
	}
	steps := (tasks + job.MaxParallel - 1) / max(1, job.MaxParallel)
	return usual + time.Duration(steps)*job.Monitor()
}

// changedJob reads a job again after a change, unless only its name is printed.
func changedJob(ctx context.Context, c client, job api.Job, format string) (output.List[api.Job], error) {
	if format == "name" {
		return output.One(job)
	}
	l, err := read[api.Job](ctx, c, "/v1/jobs/"+job.Name, nil)
	if err != nil {
		return l, fmt.Errorf("cannot show %s: %w", job.Name, err)
	}
	return l, nil
}

// untilReached waits until the tasks of a job are as asked. It does not wait for a job
// that was stopped before: a change does not start it.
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
