package alerts

import (
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// isOffOnPurpose reports whether an unreachable node was drained and shut down cleanly, and nothing depends on it. If the local agent
// started later and never saw the node, it assumes that the shutdown was clean.
func isOffOnPurpose(in Input, n *world.Node) bool {
	saidGoodbye := n.Contact.GoodbyeBoot == n.Boot || !n.Contact.Seen
	return drained(n) && saidGoodbye && whyNeeded(in, n) == nil
}

func drained(n *world.Node) bool { return n.Record != nil && n.Record.Draining && n.Tasks == 0 }

// whyNeeded explains why an unreachable node is needed apart from its tasks: clients connect through it, or it was the relay for members
// that are now unreachable too. It returns nil if neither applies.
func whyNeeded(in Input, n *world.Node) *reason.Reason {
	w := in.World
	hadClients := slices.ContainsFunc(in.Reports[n.ID], func(c Condition) bool { return c.Fact == HasClients{} })
	if (hadClients || isLastPublic(w, n)) && takesClients(w) {
		return reason.New(reason.UnreachableIngress, w.NameOf(n.ID))
	}

	var behind []string
	for id, other := range w.Nodes {
		if other.Via == n.ID && other.IsMember() && !other.Alive && !drained(other) {
			behind = append(behind, w.NameOf(id))
		}
	}
	if len(behind) > 0 {
		return reason.New(reason.UnreachableRelay, w.NameOf(n.ID), formatNames(behind))
	}
	return nil
}

// isLastPublic reports whether the given node has a public address while no live node has one.
func isLastPublic(w *world.World, n *world.Node) bool {
	for _, other := range w.Nodes {
		if other.Alive && isPublic(other) {
			return false
		}
	}
	return isPublic(n)
}

func isPublic(n *world.Node) bool {
	address, err := netip.ParseAddrPort(n.GossipAddress())
	return err == nil && address.Addr().IsGlobalUnicast() && !address.Addr().IsPrivate()
}

// takesClients reports whether a job that should run has a domain or an ingress port.
func takesClients(w *world.World) bool {
	for _, j := range w.Index.Jobs {
		if isActive(j) && (len(j.Spec.Domains) > 0 || slices.ContainsFunc(j.Spec.Ports, api.Port.Ingress)) {
			return true
		}
	}
	return false
}

// awaitedNode returns the unreachable member that the slot is waiting for. A slot waits if every suitable node is down. A node is suitable
// if it holds the slot's data or, for a slot without such ties, is in service and meets the job's constraints. If several nodes qualify,
// the lowest id wins. The result is nil if a suitable node is up or none exists.
func awaitedNode(w *world.World, j *record.Job, k record.SlotKey) (first *world.Node) {
	holders := w.Holders(j, k)
	suits := func(n *world.Node) bool {
		if holders != nil {
			return slices.Contains(holders.Nodes, n.ID)
		}
		return !drained(n) && !n.Cordoned() && w.WhyConstraintUnmet(j, n) == nil && w.LacksReplicas(j, k, n.ID) == nil
	}

	for _, n := range w.Nodes {
		switch {
		case !n.IsMember() || !suits(n):
			// This node could not run the slot anyway.
		case n.Up():
			return nil
		case first == nil || n.ID < first.ID:
			first = n
		}
	}
	return first
}
