package compose

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// exitTerminated is the exit code of a program that SIGTERM has ended.
const exitTerminated = 128 + 15

// An attachment is orch compose up without -d: it deploys, follows the output, and stops the services at its end.
type attachment struct {
	project  *project // as it was before the deploy
	named    []string // the services to stop; none means all
	followed []string // the services whose output is printed
	logs     jobops.Logs
	stop     stopStep // without jobs
	abort    abort
}

// An abort says which ends of tasks end orch compose up.
type abort struct {
	onFailure, onSuccess bool
	watched              []string // services
	codeFrom             string   // the service whose exit code counts, or ""
}

// cause returns the end of a task that ends the command, or nil. A service that others wait for is meant to complete, and is none.
func (a abort) cause(p *project, ends []taskEnd) *taskEnd {
	ends = filter(ends, func(e taskEnd) bool {
		switch {
		case !slices.Contains(a.watched, e.service):
			return false
		case e.code != 0:
			return a.onFailure
		}
		return a.onSuccess && (e.service == a.codeFrom || !p.isAwaited(e.service))
	})
	if len(ends) == 0 {
		return nil
	}
	return &ends[max(0, slices.IndexFunc(ends, func(e taskEnd) bool { return e.service == a.codeFrom }))]
}

// exitCode returns the exit code of the command after cause. A service that is stopped before its end has not succeeded.
func (a abort) exitCode(cause taskEnd) int {
	if cause.code == 0 && a.codeFrom != "" && a.codeFrom != cause.service {
		return exitTerminated
	}
	return cause.code
}

// isAwaited reports whether another service starts only when this one has completed.
func (p *project) isAwaited(service string) bool {
	for _, other := range p.enabled() {
		if other.DependsOn[service].Condition == compose.Ended {
			return true
		}
	}
	return false
}

// run plays the script of the deploy, and stays with the services.
func (a attachment) run(s *session, cmd *cobra.Command, deploy script) error {
	if len(a.project.selected(a.followed)) > 0 { // only then, since the clocks of the nodes may be behind this one
		a.logs.Since = s.env.Now().Format(time.RFC3339Nano)
	}

	return cli.WithClient(s.env, cmd, func(ctx context.Context, c console.Client) error {
		running, end := context.WithCancel(ctx)
		defer end()
		progress := &silencer{to: s.env.Stderr}
		cause, err := a.watchForAbort(running, c, end, progress)
		if err != nil {
			return err
		}

		deploying := *s
		if a.abort.onFailure {
			deploying.env = s.env.WithStderr(progress)
		}

		err = deploying.play(running, cmd, deploy)
		if err == nil {
			return a.follow(running, s, cmd, c, cause)
		}

		if first := cause(pollEvery); first != nil && ctx.Err() == nil { // the deploy may have seen it first, and failed
			a.printOutput(ctx, s, cmd, c)
			return a.end(s, cmd, c, first)
		}

		if code := exit.Code(err); code == exit.Failed || code == exit.Waiting || ctx.Err() != nil {
			s.env.Report().Notef("Services that already started keep running. To stop them: orch compose stop")
		}
		return err
	})
}

// A silencer passes on what is written until it is muted. A deploy that an abort cuts short would say that something has gone wrong.
type silencer struct {
	to    io.Writer
	muted atomic.Bool
}

func (s *silencer) Write(b []byte) (int, error) {
	if s.muted.Load() {
		return len(b), nil
	}
	return s.to.Write(b)
}

// Width implements the method that [output.Width] uses.
func (s *silencer) Width() int { return output.Width(s.to) }

// watchForAbort mutes progress and calls end as soon as a task ends that aborts the command. Cause ends the watch after that time at the
// latest, and returns the end of that task, or nil.
func (a attachment) watchForAbort(
	ctx context.Context, c console.Client, end func(), progress *silencer,
) (cause func(time.Duration) *taskEnd, _ error) {
	if !a.abort.onFailure {
		return func(time.Duration) *taskEnd { return nil }, nil
	}

	before, err := a.project.observe(ctx, c)
	if err != nil {
		return nil, err
	}

	var first *taskEnd
	var watching sync.WaitGroup
	watching.Go(func() {
		a.project.await(ctx, c, func(now snapshot) bool {
			first = a.abort.cause(a.project, now.endsSince(before))
			return first != nil
		})
		progress.muted.Store(first != nil)
		end()
	})
	return func(patience time.Duration) *taskEnd {
		defer time.AfterFunc(patience, end).Stop()
		watching.Wait()
		return first
	}, nil
}

// followedJobs returns the jobs whose output is printed.
func (a attachment) followedJobs(ctx context.Context, c console.Client) ([]string, error) {
	if len(a.followed) == 0 {
		return nil, nil
	}
	now, err := a.project.observe(context.WithoutCancel(ctx), c)
	return namesOf(now.selected(a.followed)), err
}

// follow prints the output of the services until they have ended, or else until ctx ends, and then stops them.
func (a attachment) follow(ctx context.Context, s *session, cmd *cobra.Command, c console.Client,
	cause func(time.Duration) *taskEnd) error {
	jobs, err := a.followedJobs(ctx, c)
	if err != nil {
		return err
	}

	s.env.Report().Notef("Press Ctrl-C to stop the services")
	var last snapshot
	err = s.whileFollowing(cmd, a.logs, jobs, func(following context.Context) {
		watch, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(following, cancel)()
		a.project.await(watch, c, func(now snapshot) bool {
			last = now
			return len(jobs) > 0 && now.haveEnded(jobs)
		})
	})
	first := cause(pollEvery)
	switch {
	case first != nil || cmd.Context().Err() != nil:
		return a.end(s, cmd, c, first)
	case err != nil:
		return err
	case a.abort.onSuccess:
		return errors.New("the services were stopped or removed before any of them exited")
	}

	for _, e := range last.endsSince(snapshot{}) {
		s.env.Report().Notef("%s", e)
	}
	return nil
}

// printOutput prints what the services have written so far. The exit code matters more, so a failure is only a warning.
func (a attachment) printOutput(ctx context.Context, s *session, cmd *cobra.Command, c console.Client) {
	jobs, err := a.followedJobs(ctx, c)
	if err == nil && len(jobs) > 0 {
		err = s.run(ctx, cmd, logsAction{a.logs, jobs})
	}
	if err != nil {
		s.env.Report().Warnf("%s", err)
	}
}

// end stops the services after the end of a task or, if cause is nil, after Ctrl-C. It returns what the command ends with.
func (a attachment) end(s *session, cmd *cobra.Command, c console.Client, cause *taskEnd) error {
	if cause != nil {
		s.env.Report().Notef("%s", cause)
	}

	s.env.Report().Notef("stopping the services")
	ctx := context.WithoutCancel(cmd.Context()) // a second Ctrl-C ends the process
	now, err := a.project.observe(ctx, c)
	if err == nil {
		err = s.play(ctx, cmd, now.stop(a.stop, a.named))
	}

	switch {
	case err != nil:
		return err
	case cause != nil:
		return status(a.abort.exitCode(*cause))
	case a.abort.onFailure: // tests that were cut short have not passed
		return cmd.Context().Err()
	}
	return nil
}

// status returns the error that ends orch with that exit code, or nil for 0.
func status(code int) error {
	if code == 0 {
		return nil
	}
	return exit.Status(code)
}
