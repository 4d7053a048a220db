// Command orch is both the agent, which makes a machine a node of a cluster, and the client, which talks to the API of a node.
//
// This package is only the process: its signals, streams and version. Package commands has the rest.
package main

import (
	"context"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
	_ "time/tzdata" // for the schedules of jobs, on machines without time zones

	"golang.org/x/term"

	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

func main() { os.Exit(run()) }

func run() int {
	timing.EnableGrid()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	env := &console.Env{
		Stdin:   os.Stdin,
		Stdout:  os.Stdout,
		Stderr:  os.Stderr,
		Getenv:  os.Getenv,
		Environ: os.Environ,
		IsTerminal: func(stream any) bool {
			f, ok := stream.(*os.File)
			return ok && term.IsTerminal(int(f.Fd()))
		},
		Now:     time.Now,
		Version: buildVersion(),
		Notify: func(c chan<- os.Signal, signals ...os.Signal) func() {
			signal.Notify(c, signals...)
			return func() { signal.Stop(c) }
		},
	}
	return statusForUnit(env, commands.Execute(ctx, env, os.Args[1:]))
}

// statusForUnit returns the exit status of the process for the exit code of its command. The unit asks for a status of its own after a
// wrong flag, since Go's runtime exits with 2 as well if it gets no memory or thread before main begins.
func statusForUnit(env *console.Env, code int) int {
	if status, err := strconv.Atoi(env.Getenv("WRONG_FLAG_STATUS")); err == nil && code == exit.Usage {
		return status
	}
	return code
}
