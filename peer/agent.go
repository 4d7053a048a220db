package peer

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/discover"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state"
)

// BeFound lets machines that have the token find this node on the local network, while it is ready.
// It returns nil when ctx ends.
func (p *Peer) BeFound(ctx context.Context) error {
	return discover.Answer(ctx, p.state.Config.Secret.DiscoveryKey(), func() (discover.Node, bool) {
		address, _ := p.state.Addresses()
		at, err := netip.ParseAddrPort(address)
		return discover.Node{Name: p.state.Config.Name, Addr: at}, err == nil && p.Ready(ctx) == nil
	})
}

// redialWait is how long a node whose address has changed waits for new connections.
const redialWait = time.Second

// DropAddress replaces the connections that use an address which the machine has lost. Nothing arrives on them any
// more, and the kernel takes minutes to notice. The new ones carry the node's goodbye, without which the others may
// replace its tasks while it restarts.
func (p *Peer) DropAddress(ctx context.Context, lost netip.Addr) {
	links := p.state.RPC.Host.Network()
	var work sync.WaitGroup
	cut := map[peer.ID]bool{}
	for _, c := range links.Conns() {
		if ip, err := manet.ToIP(c.LocalMultiaddr()); err == nil && ip.Equal(lost.AsSlice()) {
			cut[c.RemotePeer()] = true
			work.Go(func() { _ = c.Close() }) // it is broken anyway
		}
	}
	work.Wait()

	ctx, cancel := context.WithTimeout(ctx, redialWait)
	defer cancel()
	for id := range cut {
		work.Go(func() {
			if _, err := links.DialPeer(ctx, id); err != nil {
				p.state.Log.WithError(err).Debug("failed to reach a node from the new address")
			}
		})
	}
	work.Wait()
}

// Images returns the images that the cluster's jobs need, see [world.World.Images].
func (p *Peer) Images() ([]string, error) { return p.state.View().Images() }

// ReleasedImages returns the images that the releases of projects need, see [deploys.Images]. Before them come those that last ran on
// this node's data, which the next deploy of a removed project needs.
func (p *Peer) ReleasedImages() []string {
	w := p.state.View()
	return append(volumes.ImagesOfOwnData(w), deploys.Images(w)...)
}

// SetDisk tells the node how much room its disk has. It is for tests in virtual time, whose nodes do not look at a real disk.
func (p *Peer) SetDisk(d world.Disk) {
	p.state.Update(func(c *core.Core) { c.Machine.SetDisk(d) })
}

// Addresses returns the addresses at which other nodes reach this node's gossip and its libp2p streams.
func (p *Peer) Addresses() (gossipAddr, peerAddr string) { return p.state.Addresses() }

// SetAside quarantines the jobs among recs that the table does not know, so that orch recover can restore them.
func (p *Peer) SetAside(recs []gossip.Record) error { return p.quarantine.SetAside(recs) }

// State returns what the node knows. It is for tests.
func (p *Peer) State() *state.State { return p.state }
