package index

import "github.com/exitae337/orchestergo/api"

// IsRemoved reports whether a node was removed from the cluster.
func (x *Index) IsRemoved(id api.NodeID) bool {
	m := x.Members[id]
	return x.Forgotten[id] || m != nil && m.Removed
}
