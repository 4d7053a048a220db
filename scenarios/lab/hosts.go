package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// KillHosts is like [Lab.KillHost] for several nodes at the same instant. It calls began just before the kill, so that the caller
// can start a clock.
func (l *Lab) KillHosts(ctx context.Context, began func(), nodes ...*Node) error {
	var pids []int
	for _, n := range nodes {
		pids = append(pids, n.pidsByAPI(ctx)...)
		l.logf("%s: kill the agent and its tasks", n.Name)
	}

	began()
	return l.endHosts(ctx, pids, nodes...)
}

// endHosts kills the agents of the nodes, the process groups of pids, and all other tasks of these nodes that the process table or an
// engine shows.
func (l *Lab) endHosts(ctx context.Context, pids []int, nodes ...*Node) error {
	// All agents die before anything else happens, since the survivors' reaction to the first death can starve this process.
	for _, n := range nodes {
		if err := n.signalIfRunning(syscall.SIGKILL); err != nil {
			return err
		}
	}
	for _, pid := range pids {
		killGroup(pid)
	}

	_, err := sweepUntil(ctx, func() ([]int, error) { return l.processesOf(nodes) })

	var g errgroup.Group
	for _, n := range nodes {
		g.Go(func() error {
			var err error
			if len(l.engines) > 0 {
				err = killContainers(ctx, l.engines, n.DataDir)
			}
			return errors.Join(err, n.end(ctx))
		})
	}
	return errors.Join(err, g.Wait())
}

// processesOf returns the PIDs of the agents and tasks of the nodes. It reads the process table only once: with a thousand tasks, that
// competes with the repair that is being measured.
func (l *Lab) processesOf(nodes []*Node) ([]int, error) {
	all, err := processes(l.dir)
	if err != nil {
		return nil, err
	}

	var pids []int
	for _, p := range all {
		if slices.ContainsFunc(nodes, func(n *Node) bool { return n.owns(p) }) {
			pids = append(pids, p.pid)
		}
	}
	return pids, nil
}

// owns reports whether p is the node's agent or belongs to one of its tasks. A task that is being started still looks like the agent.
func (n *Node) owns(p process) bool {
	if p.isAgentIn(n.dir) {
		return true
	}

	task, isTask := taskProc(p)
	if !isTask || !below(task.Dir, n.lab.dir) {
		return false
	}
	return (task.Node == n.ID() || below(task.Dir, n.DataDir)) && runs(task.PID, task.Started)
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
