package lab

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// FreezeWarning tells users why their lab cannot drop packets, and what they measure instead.
func FreezeWarning(why error) string {
	return fmt.Sprintf("unplug fell back to freeze, because %v. The kernel still answers for a frozen node, "+
		"so this measures only the gossip timeout.", why)
}

// dropAll is the firewall of an unplugged node. It does not stop ARP.
const dropAll = "-A INPUT ! -i lo -j DROP\n-A OUTPUT ! -o lo -j DROP\n"

// CanUnplug reports whether [Lab.UnplugHosts] can drop packets. If not, it freezes the nodes instead.
func (l *Lab) CanUnplug() bool { return l.cfg.Network && ProbeFirewall() == nil }

// UnplugHosts cuts the power of nodes: their agents and tasks die, and no packet enters or leaves until [Lab.Restart]. It calls
// began at the moment of the fault, so that the caller can start a clock.
func (l *Lab) UnplugHosts(ctx context.Context, began func(), nodes ...*Node) error {
	canUnplug := l.CanUnplug() // its first call takes time, which the caller's clock must not include
	began()

	// Loading firewalls takes time, in which one victim could react to the loss of another.
	for _, n := range nodes {
		l.logf("%s: unplug", n.Name)
		n.unplugged.Store(true)
		if err := n.signalIfRunning(syscall.SIGSTOP); err != nil {
			return err
		}
	}

	stop := func(n *Node) error { return n.signalTasks(ctx, syscall.SIGSTOP) }
	if canUnplug {
		// The firewall comes before the kill, or the kernel would close the agent's connections and so announce its death.
		if err := l.reloadFirewalls(ctx); err != nil {
			return err
		}
		stop = func(n *Node) error { return errors.Join(n.setARP(ctx, "off"), l.endHosts(ctx, nil, n)) }
	}

	var g errgroup.Group
	for _, n := range nodes {
		g.Go(func() error { return stop(n) })
	}
	return g.Wait()
}

// Unplugged reports whether the node was unplugged and has not been restarted since.
func (n *Node) Unplugged() bool { return n.unplugged.Load() }

// Alive reports whether the node has power and its agent runs. A paused agent counts as running.
func (n *Node) Alive() bool { return n.Running() && !n.Unplugged() }

// restorePower prepares an unplugged node for its next start, and does nothing for other nodes.
func (n *Node) restorePower(ctx context.Context) error {
	if !n.unplugged.Swap(false) {
		return nil
	}
	if n.lab.CanUnplug() {
		return errors.Join(n.setARP(ctx, "on"), n.lab.reloadFirewalls(ctx))
	}
	return n.lab.endHosts(ctx, nil, n) // the node was only frozen, and no process survives a power cut
}

// setARP turns the node's ARP "on" or "off". By that, its neighbours tell a power cut from a partition.
func (n *Node) setARP(ctx context.Context, state string) error {
	return n.ns.run(ctx, "", "ip", "link", "set", "eth0", "arp", state)
}

// reloadFirewalls applies a change of which nodes are unplugged.
func (l *Lab) reloadFirewalls(ctx context.Context) error {
	return l.rewire(ctx, func(cuts []*Cut) []*Cut { return cuts })
}
