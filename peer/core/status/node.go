package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// OfNode returns the status of the node that users see.
func OfNode(n *world.Node) api.NodeStatus {
	switch {
	case n.Left:
		return api.NodeLeft
	case n.Alive && n.Moving() && n.Tasks == 0:
		return api.NodeDrained
	case n.Alive && n.Moving():
		return api.NodeDraining
	case n.Alive:
		return api.NodeStatus(n.State)
	case n.Restart:
		return api.NodeRestarting
	}
	return api.NodeFailed
}
