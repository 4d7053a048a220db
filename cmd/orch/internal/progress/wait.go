// Package progress waits until jobs, tasks and nodes have reached the state that a command asked for, and prints their progress to
// stderr.
package progress

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	pollEvery   = 150 * time.Millisecond
	pollTimeout = 5 * time.Second // limits one poll, since a node may hang
)

// Patience is how long polls may fail before a wait gives up. It covers an agent
// that restarts, and a node that has not heard of a new job yet.
const Patience = 10 * time.Second

// ErrTimeout is returned by [Waiter.Poll] when [Waiter.Timeout] has elapsed.
var ErrTimeout = errors.New("the wait ran out")

// A Waiter polls the API of a node until a condition holds, and prints progress to Stderr.
type Waiter struct {
	Service api.Service
	Stderr  io.Writer
	Redraw  bool // Stderr is a terminal, so progress can be redrawn in place
	Now     func() time.Time
	Timeout time.Duration // 0 waits for ever
}

// Poll calls once immediately and then at short intervals until it returns true. It returns [ErrTimeout] after w.Timeout, the error
// of ctx when ctx is done, and the error of once when that has been failing for [Patience].
func (w *Waiter) Poll(ctx context.Context, once func(context.Context) (bool, error)) error {
	limited := ctx
	if w.Timeout > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, w.Timeout)
		defer cancel()
	}
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	var failing time.Time // since when; zero if the last poll went well
	for {
		one, cancel := context.WithTimeout(limited, pollTimeout)
		done, err := once(one)
		cancel()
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
		select {
		case <-limited.Done():
		case <-tick.C:
		}
	}
}

// log prints a line to stderr with a timestamp before it.
func (w *Waiter) log(format string, args ...any) {
	fmt.Fprintf(w.Stderr, "%s %s\n", w.Now().UTC().Format(time.RFC3339), output.Clean(fmt.Sprintf(format, args...)))
}

// say prints a line to stderr, with control characters escaped.
func (w *Waiter) say(format string, args ...any) {
	fmt.Fprintln(w.Stderr, output.Clean(fmt.Sprintf(format, args...)))
}
