package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsReachable reports whether a node that has a copy is alive.
func (w *World) IsReachable(v *record.Volume) bool {
	return slices.ContainsFunc(w.NodesWith(v), func(id api.NodeID) bool { return w.Node(id).Up() })
}

// QuorumSize returns how many of the voters have to promise a volume, if so many are left: half for a home, more than half for a node
// that takes over, or all that are left.
func QuorumSize(voters, left int, takes bool) int {
	if takes {
		return min(voters/2+1, left)
	}
	return min((voters+1)/2, left)
}
