package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
// [Config.Network].
func (l *Lab) Cut(ctx context.Context, c *Cut) error {
	l.logf("cut %s", c)
	return l.rewire(ctx, func(cuts []*Cut) []*Cut { return append(cuts, c) })
}

// Mend undoes the given cuts, or all cuts if none is given.
func (l *Lab) Mend(ctx context.Context, cuts ...*Cut) error {
	if len(cuts) == 0 {
		l.logf("mend all links")
		return l.rewire(ctx, func([]*Cut) []*Cut { return nil })
	}
	for _, c := range cuts {
		l.logf("mend %s", c)
	}
	return l.rewire(ctx, func(old []*Cut) []*Cut {
		return slices.DeleteFunc(old, func(c *Cut) bool { return slices.Contains(cuts, c) })
	})
}

// rewire replaces the lab's list of cuts with the result of change, and updates the firewall of each node whose rules differ.
func (l *Lab) rewire(ctx context.Context, change func([]*Cut) []*Cut) error {
	if l.network == nil {
		return errors.New("cut: the lab has no network of its own")
	}
	l.networkMu.Lock()
	defer l.networkMu.Unlock()
	l.cuts = change(l.cuts)
	for _, n := range l.Nodes() {
		rules := firewall(n, l.cuts)
		if rules == n.rules {
			continue
		}
		if err := n.ns.run(ctx, rules, "iptables-restore", "--wait"); err != nil {
			return fmt.Errorf("the firewall of %s: %w", n.Name, err)
		}
		n.rules = rules
	}
	return nil
}

// firewall returns the input for iptables-restore that keeps n from receiving the packets which cuts stop.
func firewall(n *Node, cuts []*Cut) string {
	var b strings.Builder
	b.WriteString("*filter\n:INPUT ACCEPT [0:0]\n")
	for _, c := range cuts {
		var from []*Node
		if slices.Contains(c.To, n) {
			from = c.From
		}
		if c.BothWays && slices.Contains(c.From, n) {
			from = append(slices.Clone(from), c.To...)
		}
		for _, f := range from {
			if c.Loss == Refusal {
				fmt.Fprintf(&b, "-A INPUT -s %s -p tcp -j REJECT --reject-with tcp-reset\n-A INPUT -s %s -j REJECT\n", f.host, f.host)
			} else {
				fmt.Fprintf(&b, "-A INPUT -s %s -j DROP\n", f.host)
			}
		}
	}
	b.WriteString("COMMIT\n")
	return b.String()
}
