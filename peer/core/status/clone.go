package status

import (
	"slices"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// cloneAlarm names the clones of a node and says how to go on, or returns nil.
func cloneAlarm(w *world.World, n *world.Node) *reason.Reason {
	if n.ID == w.Self && w.NotReady.Is(reason.IsClone) {
		return w.NotReady
	}
	var all []string
	for _, m := range w.Clones {
		switch {
		case m.ID != string(n.ID):
		case m.Standing == members.Rival:
			all = append(all, reason.New(reason.HasRival, m.GossipAddr(), w.NameOf(n.ID), reason.New(reason.CloneAway)).String())
		default:
			all = append(all, reason.New(reason.HasClone, m.GossipAddr(), w.NameOf(n.ID), reason.New(reason.CloneAway)).String())
		}
	}
	if len(all) == 0 {
		return nil
	}
	return reason.FromText(reason.Join(slices.Compact(all)...))
}
