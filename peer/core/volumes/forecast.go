package volumes

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Successors returns the live nodes whose replicas could replace the primary of the named volume for slot k, given the votes. The table
// does not tell whether these replicas are whole.
func Successors(w *world.World, name string, k record.SlotKey) (nodes []api.NodeID) {
	g := policy.Replicas(w).CopyGroupOf(name)
	if !failsOver(w, g) || !slices.Contains(wantedSlots(w, g), k) {
		return nil
	}
	for _, v := range w.Volumes(name) {
		if w.Index.HasReplicas(g, v.Key.Engine) {
			nodes = append(nodes, w.NodesWith(v)...)
		}
	}
	return slices.DeleteFunc(nodes, func(id api.NodeID) bool { return !w.Node(id).Up() || w.Node(id).Moving() })
}

// HasVotes reports whether the live voters of q other than the node without are enough for a failover, or else for the primary's lease.
func HasVotes(w *world.World, q *record.Quorum, without api.NodeID, failover bool) bool {
	votes := func(id api.NodeID) bool { return id != without && w.Node(id).Up() }
	got, need := countVotes(w.Index, q, votes, failover || q.Unconfirmed)
	return got >= need
}
