package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Loss says what happens to the packets that a cut stops.
type Loss string

// The kinds of loss.
const (
	Silence Loss = "silence" // packets are dropped, as with a pulled cable
	Refusal Loss = "refusal" // packets are rejected, as by a firewall: connections end at once
)

// A Cut stops packets from some nodes to others.
type Cut struct {
	From, To []*Node
	BothWays bool
	Loss     Loss
}

func (c *Cut) String() string {
	arrow := " ↛ "
	if c.BothWays {
		arrow = " | "
	}
	return strings.Join(Names(c.From), ",") + arrow + strings.Join(Names(c.To), ",") + " (" + string(c.Loss) + ")"
}

// Names returns the names of nodes.
func Names(nodes []*Node) []string {
	all := make([]string, len(nodes))
	for i, n := range nodes {
		all[i] = n.Name
	}
	return all
}

// Cut starts dropping or rejecting the packets that c describes, in addition to earlier cuts. The lab must have been made with
// [Config.Network]. What nodes send through a relay passes, unless the relay is cut off from one of them.
func (l *Lab) Cut(ctx context.Context, c *Cut) error {
	if l.internet != nil && len(firewalls([]*Cut{c})) == 0 {
		return fmt.Errorf("there is no link between %s and %s to cut: nodes behind different NAT routers connect through a relay",
			strings.Join(Names(c.From), ","), strings.Join(Names(c.To), ","))
	}
	l.logf("cut %s", c)
	return l.rewire(ctx, func(cuts []*Cut) []*Cut { return append(cuts, c) })
}

// Mend undoes the given cuts, or all cuts if none is given.
func (l *Lab) Mend(ctx context.Context, cuts ...*Cut) error {
	if len(cuts) == 0 {
		l.logf("restore all links")
		return l.rewire(ctx, func([]*Cut) []*Cut { return nil })
	}
	for _, c := range cuts {
		l.logf("restore %s", c)
	}
	return l.rewire(ctx, func(old []*Cut) []*Cut {
		return slices.DeleteFunc(old, func(c *Cut) bool { return slices.Contains(cuts, c) })
	})
}

// Detach takes a node off its switch for good. Its interface keeps its carrier, like that of a virtual machine whose host has lost the
// network. The lab must have been made with [Config.Network].
func (l *Lab) Detach(ctx context.Context, n *Node) error {
	if !l.cfg.Network {
		return errors.New("detach: the lab has no network of its own")
	}
	l.logf("detach %s", n.Name)
	return n.sw.ns.run(ctx, "", "ip", "link", "set", "dev", n.Name, "nomaster")
}

// Slow adds the duration by to every round trip to a node, in place of any earlier delay; 0 removes the delay. The lab must have
// been made with [Config.Network].
func (l *Lab) Slow(ctx context.Context, n *Node, by time.Duration) error {
	if !l.cfg.Network {
		return errors.New("slow: the lab has no network of its own")
	}
	l.logf("slow %s by %s", n.Name, by)
	if err := n.sw.slow(ctx, n.Name, by); err != nil {
		return fmt.Errorf("slow %s: %w", n.Name, err)
	}
	return nil
}

// rewire replaces the lab's list of cuts with the result of change, and updates each firewall whose rules differ.
func (l *Lab) rewire(ctx context.Context, change func([]*Cut) []*Cut) error {
	if !l.cfg.Network {
		return errors.New("cut: the lab has no network of its own")
	}
	l.networkMu.Lock()
	defer l.networkMu.Unlock()
	l.cuts = change(l.cuts)
	rules := firewalls(l.cuts)
	load := func(name string, ns *namespace, head string, args ...string) error {
		if rules[ns] == l.rules[ns] {
			return nil
		}
		input := "*filter\n" + head + "\n" + rules[ns] + "COMMIT\n"
		if err := ns.run(ctx, input, append([]string{"iptables-restore", "--wait"}, args...)...); err != nil {
			return fmt.Errorf("the firewall of %s: %w", name, err)
		}
		l.rules[ns] = rules[ns]
		return nil
	}
	var errs []error
	for _, n := range l.Nodes() {
		if n.Unplugged() {
			rules[n.ns] = dropAll
		}
		errs = append(errs, load(n.Name, n.ns, ":INPUT ACCEPT [0:0]"))
	}
	for _, r := range l.homes {
		errs = append(errs, load(r.name, r.ns, ":cuts - [0:0]", "--noflush"))
	}
	return errors.Join(errs...)
}

// firewalls returns the rules, for iptables-restore, with which nodes and routers stop the packets that cuts describe.
func firewalls(cuts []*Cut) map[*namespace]string {
	rules := map[*namespace]string{}
	stop := func(from, to *Node, loss Loss) {
		if !Linked(from, to) {
			return
		}
		ns, match := to.ns, "-A INPUT -s "+from.dialAddr()
		if from.home != to.home && from.home != nil { // beyond the router, all nodes of a home have one address
			ns, match = from.home.ns, "-A cuts -s "+from.host+" -d "+to.public
		}
		if loss == Refusal {
			rules[ns] += match + " -p tcp -j REJECT --reject-with tcp-reset\n" + match + " -j REJECT\n"
		} else {
			rules[ns] += match + " -j DROP\n"
		}
	}
	for _, c := range cuts {
		for _, from := range c.From {
			for _, to := range c.To {
				stop(from, to, c.Loss)
				if c.BothWays {
					stop(to, from, c.Loss)
				}
			}
		}
	}
	return rules
}
