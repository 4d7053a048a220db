// Package progress waits until jobs, tasks and nodes are as a command asked, and
// prints to stderr how they get there.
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
	pollEvery = 150 * time.Millisecond
	pollLimit = 5 * time.Second // for one poll, since a node may hang
)

// Patience is how long polls may fail before a wait gives up. It covers an agent
// that restarts, and a node that has not heard of a new job yet.
const Patience = 10 * time.Second

// ErrTimeout means that a wait took longer than it may.
var ErrTimeout = errors.New("the wait ran out")

// A Waiter asks a node again and again.
type Waiter struct {
	Service api.Service
	Stderr  io.Writer
	Redraw  bool // stderr is a terminal on which lines can be drawn over
	Now     func() time.Time
	Timeout time.Duration // 0 waits for ever
}

// Poll calls once at once and then steadily until it returns true. It ends with
// ErrTimeout after w.Timeout, with the error of ctx when that is done, and with the
// error of once when that has failed for longer than Patience.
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
		one, cancel := context.WithTimeout(limited, pollLimit)
		done, err := once(one)
		cancel()
		switch now := w.Now(); {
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

// log prints a line with its time.
func (w *Waiter) log(format string, args ...any) {
	fmt.Fprintf(w.Stderr, "%s %s\n", w.Now().UTC().Format(time.RFC3339), output.Clean(fmt.Sprintf(format, args...)))
}

// say prints a line.
func (w *Waiter) say(format string, args ...any) {
	fmt.Fprintln(w.Stderr, output.Clean(fmt.Sprintf(format, args...)))
}
