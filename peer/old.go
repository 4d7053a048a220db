package peer

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/relay"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// An Old is what stays of a node whose agent is reloaded: its connections from and to tasks, and those that it relays.
type Old struct {
	Peers int // with how many other nodes it was connected

	peer  *Peer
	relay *relay.Relay // nil in virtual time
}

// Linger has p go on accepting and carrying connections after Run, which frees all else for a successor. When Run has returned, the caller
// has to call Retire of the result, and then Drain. The node needs a tunnel.
func (p *Peer) Linger(ctx context.Context) *Old {
	old := &Old{Peers: p.Network.ConnectedPeers(), peer: p, relay: p.state.Membership.DetachRelay()}
	p.old.Store(old)
	p.Network.Linger(ctx)
	return old
}

// Node returns what the successor has to know of the node, whose given boots have ended.
func (o *Old) Node(boots []string) reload.Node {
	denials, since := o.peer.Network.Denials()
	slices.SortFunc(denials, func(a, b api.Denial) int { return b.Last.Compare(a.Last) })
	return reload.Node{Boots: boots, Peers: o.Peers, Denials: denials[:min(len(denials), reload.MaxDenials)], DenialsSince: since}
}

// Retire leaves new connections to the successor, and returns the listeners for it.
func (o *Old) Retire(ctx context.Context) reload.Listeners {
	listeners := o.peer.Network.Retire(ctx)
	if o.relay != nil {
		o.relay.Retire()
	}
	return listeners
}

// Drain waits for the end of the open connections, or of ctx. Then it closes all.
func (o *Old) Drain(ctx context.Context) {
	o.peer.Network.AwaitIdle(ctx)
	o.peer.Network.Close()
	o.peer.state.CloseHost()
	if o.relay != nil {
		o.relay.Drain(ctx)
		o.relay.Close()
	}
}

// countOldAgents tells the core how many old agents there are, until none is left or ctx ends. Only the next reload adds one.
func (p *Peer) countOldAgents(ctx context.Context) error {
	for told := 0; ctx.Err() == nil; timing.Sleep(ctx, time.Second) {
		count, err := reload.CountOld(p.state.Config.Dir.Path)
		if err != nil {
			p.state.Log.WithError(err).Warn("failed to count the old agents, trying again in a minute")
			timing.Sleep(ctx, time.Minute)
			continue
		}
		p.state.Activity.Incomplete.Store(count > 0)
		if count != told {
			p.state.Update(func(c *core.Core) { c.Publisher.SetOldAgents(count) })
			told = count
		}
		if count == 0 {
			break
		}
	}
	return nil
}
