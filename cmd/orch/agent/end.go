package agent

import (
	"context"
	"os"
	"os/signal"
	goruntime "runtime"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/crash"
	"github.com/exitae337/orchestergo/peer/reload"
)

// errHangup ends an agent after SIGHUP, with the exit code that a shell reports for that signal.
const errHangup = exit.Status(128 + syscall.SIGHUP)

// catchSignals keeps the agent from dying of SIGHUP or SIGPIPE, which systemd takes for a clean end that needs no restart. SIGHUP ends
// the context with the cause errHangup. SIGPIPE, which comes when nobody reads the log any more, does nothing.
func (a *agent) catchSignals(ctx context.Context) (_ context.Context, stop func()) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // tasks would inherit signal.Ignore
	hangups := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(hangups, syscall.SIGHUP)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-hangups:
			a.Log.Info("received SIGHUP; stopping")
			cancel(errHangup)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// watchForCrash has a crash of this agent recorded in its data directory. If that fails, as on a full disk, the agent runs all the same.
//
// To be killed counts only under systemd, which would start the next agent unnoticed.
func (a *agent) watchForCrash() *crash.Watcher {
	w, err := crash.Watch(a.dir.Path, "orch "+a.Version.Version+" "+a.Version.Commit)
	if err == nil && reload.IsSupervised() {
		err = w.CountKill()
	}
	if err != nil {
		a.Log.WithError(err).Warn("failed to set up crash reports; a crash will appear only in this log")
	}
	return w
}

// stuck saves the stacks of all goroutines and exits. It is called when the node's loop has stopped ticking while the node still
// answers gossip, so that the others would never replace its tasks.
func (a *agent) stuck() {
	// A hung disk or log may be why the loop is stuck, and must not keep the agent from exiting.
	time.AfterFunc(stuckTraceTimeout, func() { os.Exit(exit.Error) })

	all := make([]byte, 1<<20)
	stacks := string(all[:goruntime.Stack(all, true)])
	a.Log.WithField("goroutines", stacks).
		Error("the agent is stuck and no longer manages its tasks; exiting so that other nodes replace them")

	if err := a.crashes.RecordStuck(stacks); err != nil {
		a.Log.WithError(err).Warn("cannot save the trace")
	}
	os.Exit(exit.Error)
}

// stuckTraceTimeout is how long a stuck agent may take to save its trace.
const stuckTraceTimeout = 5 * time.Second
