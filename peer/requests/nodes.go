package requests

import (
	"context"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/monitor"
)

// Nodes lists the nodes, see api.Service.
func (rq *Requests) Nodes(context.Context) ([]api.Node, error) {
	w := rq.state.View()
	out, relayed := []api.Node{}, rq.parts.Monitor.RelayedBy(w)
	for _, n := range w.Nodes {
		if !n.Left {
			out = append(out, rq.showNode(w, n, relayed))
		}
	}
	slices.SortFunc(out, func(a, b api.Node) int {
		return strings.Compare(a.Name+string(a.ID), b.Name+string(b.ID))
	})
	return out, nil
}

// showNode returns a node as users see it. Relayed has the members for which each node relays.
func (rq *Requests) showNode(w *world.World, n *world.Node, relayed map[api.NodeID][]string) api.Node {
	out := status.Node(w, n)
	out.Alarms = monitor.NodeAlarms(w, n)
	out.Disk = status.Disk(n)
	out.RelayFor = relayed[n.ID]
	out.EmptySince = w.EmptySince[n.ID].UTC()
	if out.Status == api.NodeFailed {
		out.Warnings = rq.removalWarnings(w, n)
	}
	if out.Self {
		out.Reachable = true
		if ip := rq.state.PublishOn; ip.IsValid() {
			out.PublishOn = ip.String()
		}
		if w.NotReady != nil {
			out.Reason = w.NotReady.String()
		}
	} else {
		out.Reachable = rq.state.RPC.Connected(n.ID)
	}
	return out
}

// Node returns one node, see api.Service and [status.FindNode].
func (rq *Requests) Node(_ context.Context, id string) (api.Node, error) {
	return rq.findNode(id, func(n *world.Node) bool { return n.Alive })
}

// onlyNode is like Node, but fails if a live and a dead member have the name. It is for requests that
// can mean either, and do harm to the wrong one.
func (rq *Requests) onlyNode(id string) (api.Node, error) {
	return rq.findNode(id, func(*world.Node) bool { return true })
}

// findNode returns the node that [status.FindNodeFunc] finds, as users see it.
func (rq *Requests) findNode(id string, meant func(*world.Node) bool) (api.Node, error) {
	w := rq.state.View()
	n, err := status.FindNodeFunc(w, id, meant)
	if err != nil {
		return api.Node{}, err
	}
	return rq.showNode(w, n, rq.parts.Monitor.RelayedBy(w)), nil
}

// View returns how much of the cluster this node sees.
func (rq *Requests) View() api.View { return rq.state.Visible(rq.state.View()) }

// Leave begins to leave the cluster. The node gives up its tasks, and Run returns ErrLeft once the
// last has gone elsewhere. With force it stops them, and does not wait until they run elsewhere. Without force, the only relay of some
// members is refused.
func (rq *Requests) Leave(_ context.Context, force bool) (err error) {
	if names := rq.parts.Monitor.OnlyRelayOf(rq.state.ID); len(names) > 0 && !force {
		return api.Errorf(api.RelayInUse, "node %s is the only relay between %s, which would be permanently partitioned and run tasks twice",
			rq.cfg.Name, names).
			WithHint(
				"first add a node that all of them can reach, or run orch leave on the nodes of all but one site; to leave anyway, run: orch leave --force")
	}
	rq.state.Update(func(c *core.Core) { err = c.Departure.Leave(force) })
	if err != nil {
		return err
	}
	rq.log.WithField("force", force).Info("leaving the cluster")
	rq.state.Wake()
	return nil
}
