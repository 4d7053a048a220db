package lab

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
)

// Kill kills the agent (SIGKILL). Its tasks keep running.
func (l *Lab) Kill(ctx context.Context, n *Node) error {
	l.logf("%s: kill the agent", n.Name)
	return n.end(ctx)
}

// KillHost kills the agent and its tasks, as in a crash. The kernel closes their connections, so other nodes notice at once; for a power
// cut, see [Lab.UnplugHosts]. The agent is killed first, so that it cannot notice the end of its tasks.
func (l *Lab) KillHost(ctx context.Context, n *Node) error {
	return l.KillHosts(ctx, func() {}, n)
}

// Terminate asks the agent to end (SIGTERM) and returns when it has. It returns an error if
// the exit code is not 0.
func (l *Lab) Terminate(ctx context.Context, n *Node) error {
	l.logf("%s: terminate the agent", n.Name)
	if err := n.signal(syscall.SIGTERM); err != nil {
		return err
	}
	a := n.last()
	select {
	case <-ctx.Done():
		return fmt.Errorf("terminate %s: %w", n.Name, ctx.Err())
	case <-a.done:
		if a.err != nil {
			return fmt.Errorf("terminate %s: %w", n.Name, a.err)
		}
		return nil
	}
}

// Pause suspends the agent (SIGSTOP). Its tasks keep running.
func (l *Lab) Pause(n *Node) error {
	l.logf("%s: pause the agent", n.Name)
	return n.signal(syscall.SIGSTOP)
}

// Resume continues a paused agent (SIGCONT).
func (l *Lab) Resume(n *Node) error {
	l.logf("%s: resume the agent", n.Name)
	return n.signal(syscall.SIGCONT)
}

// Restart starts the agents of stopped, killed or unplugged nodes, all at once and with their old data directories. It returns when
// they are ready.
func (l *Lab) Restart(ctx context.Context, nodes ...*Node) error {
	for _, n := range nodes {
		if err := n.restorePower(ctx); err != nil {
			return err
		}
		if err := n.Run(ctx, "start"); err != nil {
			return err
		}
	}
	g, gctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		g.Go(func() error { return n.AwaitReady(gctx) })
	}
	return g.Wait()
}

// Rejoin has a node that left the cluster join it again. It returns when the node is ready.
func (l *Lab) Rejoin(ctx context.Context, n *Node) error {
	peer, token, err := l.joinTarget(ctx)
	if err != nil {
		return err
	}
	return n.Join(ctx, peer, token)
}

// Join starts the agent of a node that is not running with orch join, through peer, which may belong to another lab. It returns when
// the node is ready.
func (n *Node) Join(ctx context.Context, peer *Node, tokenFile string) error {
	if err := n.Run(ctx, "join", peer.GossipAddr(), "--token-file", tokenFile); err != nil {
		return err
	}
	return n.AwaitReady(ctx)
}

// PowerCut kills every agent and every task of the lab. It suspends all agents first:
// otherwise one that lives a few milliseconds longer could see the others die, and replace
// their tasks.
func (l *Lab) PowerCut(ctx context.Context) error {
	l.logf("power cut")
	var errs []error
	for _, s := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		for _, n := range l.Nodes() {
			errs = append(errs, n.signalIfRunning(s))
		}
	}
	for _, n := range l.Nodes() {
		errs = append(errs, n.end(ctx))
	}
	_, err := sweep(ctx, l.dir, nil)
	errs = append(errs, err)
	if len(l.engines) > 0 { // exited containers outlive a power cut
		errs = append(errs, killContainers(ctx, l.engines, l.dir))
	}
	return errors.Join(errs...)
}

// signal sends a signal to the node's agent. It cannot hit another process, since the PID is not reused until the agent has been
// waited for.
func (n *Node) signal(s syscall.Signal) error {
	a := n.last()
	if a == nil || !a.running() {
		return fmt.Errorf("signal %s: the agent is not running", n.Name)
	}
	if s == syscall.SIGKILL || s == syscall.SIGTERM {
		a.endExpected.Store(true)
	}
	if err := syscall.Kill(a.pid, s); err != nil {
		return fmt.Errorf("signal %s: %w", n.Name, err)
	}
	return nil
}

func (n *Node) signalIfRunning(s syscall.Signal) error {
	if !n.Running() {
		return nil
	}
	if err := n.signal(s); err != nil && !errors.Is(err, syscall.ESRCH) && n.Running() {
		return err
	}
	return nil
}

// end kills the agent, if there is one, and returns when it has ended.
func (n *Node) end(ctx context.Context) error {
	if err := n.signalIfRunning(syscall.SIGKILL); err != nil {
		return err
	}
	n.client.Close()
	n.ordinaryClient.Close()
	a := n.last()
	if a == nil {
		return nil
	}
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("kill %s: %w", n.Name, ctx.Err())
	}
}

// pidsByAPI returns the PIDs of the node's process tasks according to its own API, or none if it does not answer. They are needed on
// systems that hide the environments of processes, by which tasks are found otherwise.
func (n *Node) pidsByAPI(ctx context.Context) []int {
	if n.ID() == "" || !n.Running() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // one that is frozen does not answer
	defer cancel()
	tasks, err := n.client.Tasks(ctx, api.TaskFilter{Node: string(n.ID())})
	if err != nil {
		return nil
	}
	var pids []int
	for _, t := range tasks {
		if t.PID > 0 && t.Driver == "process" && t.Node == n.ID() && t.State.Live() { // a container may be on another machine
			pids = append(pids, t.PID)
		}
	}
	return pids
}
