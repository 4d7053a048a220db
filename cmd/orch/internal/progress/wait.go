// Package progress waits until jobs, tasks and nodes have reached the state that a command asked for, and prints their progress to
// stderr.
package progress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	firstPause  = 10 * time.Millisecond
	pollEvery   = 150 * time.Millisecond
	pollTimeout = 5 * time.Second // limits one poll, since a node may hang
)

// Patience is how long polls may fail before a wait gives up. It covers an agent
// that restarts, and a node that has not heard of a new job yet.
const Patience = 10 * time.Second

// ErrTimeout is returned by [Waiter.Poll] when [Waiter.Timeout] has elapsed.
var ErrTimeout = errors.New("timed out")

// A Waiter polls the API of a node until a condition holds, and prints progress to Stderr.
type Waiter struct {
	Service api.Service
	Stderr  io.Writer
	Redraw  bool // Stderr is a terminal, so progress can be redrawn in place
	Now     func() time.Time
	Timeout time.Duration // 0 waits for ever
	Quiet   bool          // print only warnings and failures

	// RenewsTimeout makes Timeout begin again while a node that drains or leaves makes progress, or other jobs of the command do.
	RenewsTimeout bool
}

// Poll calls once immediately and then at short intervals until it returns true. It returns [ErrTimeout] after w.Timeout, the error
// of ctx when ctx is done, and the error of once when that has been failing for [Patience].
func (w *Waiter) Poll(ctx context.Context, once func(context.Context) (bool, error)) error {
	return w.poll(ctx, once, timerPacer{began: time.Now()})
}

// A pacer decides when the polls of a wait take place.
type pacer interface {
	begin()                // blocks until a poll may begin
	end()                  // follows each poll
	pause(context.Context) // blocks until the next poll is due
}

// A timerPacer polls at intervals that grow to pollEvery, since most waits are short.
type timerPacer struct{ began time.Time }

func (timerPacer) begin() {}
func (timerPacer) end()   {}

func (p timerPacer) pause(ctx context.Context) {
	timing.Sleep(ctx, min(firstPause+time.Since(p.began)/8, pollEvery))
}

func (w *Waiter) poll(ctx context.Context, once func(context.Context) (bool, error), p pacer) error {
	limited := ctx
	if w.Timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, w.Timeout)
		defer cancel()
	}

	var failing time.Time // since when; zero if the last poll went well
	for {
		p.begin()
		one, cancel := context.WithTimeout(limited, pollTimeout)
		done, err := once(one)
		cancel()
		p.end()

		now := w.Now()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && done:
			return nil
		case limited.Err() != nil:
			return ErrTimeout
		case err == nil:
			failing = time.Time{}
		case failing.IsZero():
			failing = now
		case now.Sub(failing) >= Patience:
			return err
		}
		p.pause(limited)
	}
}

// log prints a line of progress to stderr with a timestamp before it.
func (w *Waiter) log(format string, args ...any) {
	if w.Quiet {
		return
	}
	w.Report().Notef("%s %s", w.Now().UTC().Format(time.RFC3339), fmt.Sprintf(format, args...))
}

// Report returns the reporter for messages among the progress that w shows.
func (w *Waiter) Report() output.Reporter { return output.ReportTo(w.Stderr) }

// A Timeout says how long a command waits for each job.
type Timeout struct {
	Limit    time.Duration // 0 waits for ever
	Explicit bool          // the user has given the limit, so it is never extended
}

// ForRollout returns how long to wait for the tasks of a changed job. For a service, it adds to a default limit the time for which a
// rolling update monitors each batch of new tasks, and their start timeout if it waits for their ports. Each batch after the first may
// also wait for capacity.
func (t Timeout) ForRollout(job api.Job) time.Duration {
	if t.Explicit || t.Limit == 0 || job.Type == api.BatchJob {
		return t.Limit
	}

	tasks := job.Replicas
	if job.Status != nil {
		tasks = max(tasks, job.Status.Wanted) // a global job has more than one
	}

	steps := (tasks + job.Parallelism() - 1) / job.Parallelism() // batches do not grow on a full cluster
	each := job.Monitor()
	if job.Generation > 1 && (len(job.Domains) > 0 || slices.ContainsFunc(job.Ports, api.Port.Ingress)) {
		each += time.Duration(job.StartTimeout)
	}

	limit := t.Limit + time.Duration(steps)*each
	if job.Generation > 1 && !job.StopFirst() {
		limit += time.Duration(max(0, steps-1)) * roomWait
	}
	return limit
}
