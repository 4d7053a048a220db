package network

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file has the steps by which connections pass from an agent to its successor. Package reload gives their order.

const (
	linkTime   = 2 * time.Second // for making the data connections with all nodes, or retiring them
	checkEvery = 20 * time.Millisecond
)

// Linger has n go on carrying connections after Run, until Close. It has to be called while the node still runs.
func (n *Network) Linger(ctx context.Context) {
	n.lingers.Store(true)
	n.requestLog.Linger()
	withTasks := map[api.NodeID]bool{}
	for _, s := range status.Services(n.state.View()) {
		for _, t := range s.Tasks {
			withTasks[t.Node] = true
		}
	}
	nodes := slices.DeleteFunc(n.state.AlivePeers(), func(id peer.ID) bool { return !withTasks[rpc.NodeID(id)] })
	ctx, cancel := context.WithTimeout(ctx, linkTime)
	defer cancel()
	n.tunnel.Linger(ctx, nodes)
}

// Retire leaves new connections to the successor, and returns the listeners for it.
func (n *Network) Retire(ctx context.Context) reload.Listeners {
	ctx, cancel := context.WithTimeout(ctx, linkTime)
	defer cancel()
	n.tunnel.Retire(ctx) // first, or the successor could not reach the nodes that have dialled this one
	listeners := n.mesh.Retire()
	n.proxy.CloseAfterAnswers()
	return listeners
}

// AwaitIdle returns when the connections that were open at Retire have ended, or ctx has.
func (n *Network) AwaitIdle(ctx context.Context) {
	// Meanwhile busy clients are told to connect anew. To close their connections between two requests could cost them the second.
	timing.Sleep(ctx, reload.StopTime)
	n.tunnel.StopAccepting()
	n.drain(ctx, time.Second)
}

// ConnectedPeers returns how many other nodes are alive and connected with this one.
func (n *Network) ConnectedPeers() (count int) {
	for _, id := range n.state.Alive() {
		if n.state.RPC.Connected(api.NodeID(id)) {
			count++
		}
	}
	return count
}

// takeOver has the predecessor retire, if there is one, as soon as this agent can serve its clients as well.
func (n *Network) takeOver(ctx context.Context) error {
	defer close(n.tookOver)
	old := n.cfg.Predecessor
	if old == nil {
		return nil
	}
	for began := time.Now(); !n.canServe(old.Peers) && time.Since(began) < reload.MeetLimit; {
		if !timing.Sleep(ctx, checkEvery) {
			return ctx.Err()
		}
	}
	listeners, err := old.Retire()
	if err != nil {
		return fmt.Errorf("cannot take over from the old agent: %w", err)
	}
	n.mesh.TakeOver(listeners)
	return nil
}

// canServe reports whether this node is ready, and reaches its own tasks and that many other nodes.
func (n *Network) canServe(peers int) bool {
	ready := n.state.Get(func(c *core.Core) bool { return c.Phase.CheckReady() == nil && !c.Machine.Listing().At.IsZero() })
	return ready && n.mesh.CanDial() && n.ConnectedPeers() >= peers
}

// retiredLinks counts the data connections that were retired, by node.
type retiredLinks struct {
	mu     sync.Mutex
	counts map[api.NodeID]int
}

func (r *retiredLinks) add(node api.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = map[api.NodeID]int{}
	}
	r.counts[node]++
}

func (r *retiredLinks) all() map[api.NodeID]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}

// renewPools has the proxy make new connections to the tasks of a node. Busy ones would keep an old agent for a day.
func (n *Network) renewPools(node peer.ID) {
	n.retiredLinks.add(rpc.NodeID(node))
	n.state.Revisions.Bump("")
}
