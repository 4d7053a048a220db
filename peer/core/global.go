package core

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// ofOwnNode returns left, a slot of a global job that has no taker, with only what its own node has said.
// The other nodes were asked for their own slots.
func ofOwnNode(left bidding.UnplacedSlot) bidding.UnplacedSlot {
	left.Refusals = slices.DeleteFunc(slices.Clone(left.Refusals), func(r bidding.NodeRefusal) bool { return api.NodeIndex(r.Node) != left.Slot })
	if len(left.Refusals) > 0 {
		left.Why = left.Refusals[0].Refusal.Reason
	}
	return left
}

// unwantedHere returns the global jobs that want no task on this node.
func (c *Core) unwantedHere(w *world.World) map[string]bool {
	runs, out := map[string]bool{}, map[string]bool{}
	for _, h := range c.listing.Containers {
		if j := c.index.Jobs[h.Labels.Job]; j != nil && h.Key() == j.Slot(api.NodeIndex(c.cfg.ID)) && h.State != runtime.Exited {
			runs[h.Labels.Job] = true
		}
	}
	for name, j := range c.index.Jobs {
		if j.Lifecycle().Global && !w.WantsOn(j, w.Node(c.cfg.ID), runs[name]) {
			out[name] = true
		}
	}
	return out
}
