package lab

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// KillHosts is like [Lab.KillHost] for several nodes at the same instant. It calls began just before the kill, so that the caller
// can start a clock.
func (l *Lab) KillHosts(ctx context.Context, began func(), nodes ...*Node) error {
	pids := make([][]int, len(nodes))
	for i, n := range nodes {
		pids[i] = n.pidsByAPI(ctx)
	}
	began()

	// All agents die before anything else happens, since the survivors' reaction to the first death can starve this process.
	for _, n := range nodes {
		_ = n.signalIfRunning(syscall.SIGKILL) // endHost repeats it, and reports an error
	}

	var g errgroup.Group
	for i, n := range nodes {
		l.logf("%s: kill the agent and its tasks", n.Name)
		g.Go(func() error { return n.endHost(ctx, pids[i]) })
	}
	return g.Wait()
}

// FreezeHost suspends the agent and its tasks, as closing a laptop does. The agent is suspended first, so that
// it cannot notice that its tasks stand still.
func (l *Lab) FreezeHost(ctx context.Context, n *Node) error {
	l.logf("%s: freeze the agent and its tasks", n.Name)
	if err := n.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return n.signalTasks(ctx, syscall.SIGSTOP)
}

// ThawHost undoes FreezeHost.
func (l *Lab) ThawHost(ctx context.Context, n *Node) error {
	l.logf("%s: thaw the agent and its tasks", n.Name)
	return errors.Join(n.signalTasks(ctx, syscall.SIGCONT), n.signal(syscall.SIGCONT))
}

// signalTasks suspends (SIGSTOP) or continues (SIGCONT) all tasks of the node.
func (n *Node) signalTasks(ctx context.Context, s syscall.Signal) error {
	procs, err := n.lab.Procs()
	if err != nil {
		return fmt.Errorf("tasks of %s: %w", n.Name, err)
	}
	for _, p := range procs {
		if below(p.Dir, n.DataDir) {
			if err := syscall.Kill(p.PID, s); err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("signal %s of %s: %w", p.Task, n.Name, err)
			}
		}
	}
	if len(n.lab.engines) == 0 {
		return nil
	}
	containers, err := n.lab.Containers(ctx)
	for _, c := range containers {
		switch {
		case c.Node != n.ID():
		case s == syscall.SIGSTOP && c.State == "running":
			err = errors.Join(err, c.Engine.ContainerPause(ctx, c.ID))
		case s == syscall.SIGCONT && c.State == "paused":
			err = errors.Join(err, c.Engine.ContainerUnpause(ctx, c.ID))
		}
	}
	return err
}
