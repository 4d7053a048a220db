package peertest

import (
	"github.com/exitae337/orchestergo/api"
)

// Join runs orch join on n, without a token, and returns the response. It first starts an agent if none runs.
func (n *Node) Join(through *Node) api.Joined {
	t := n.Cluster.T
	t.Helper()
	if n.Agent == nil {
		n.Start()
	}

	joined, err := n.Agent.JoinCluster(t.Context(), api.Joining{Peers: []string{through.Address()}})
	if err != nil {
		t.Fatalf("%s cannot join through %s: %v", n.Name, through.Name, err)
	}
	return joined
}
