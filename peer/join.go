package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/peer/talk"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Join tries once to join the cluster through addresses of members, and asks one of them to check
// that it can reach this node. Run must be running. The errors say what to do.
func (p *Peer) Join(ctx context.Context, addrs []string) error {
	if err := p.Membership.Join(ctx, addrs); err != nil {
		return err
	}
	if err := cmp.Or(p.IfCloned(), p.IfTwinned()); err != nil {
		return err
	}
	id, err := p.anyConnected(ctx)
	if err != nil {
		return fmt.Errorf("joined %v, but %w", addrs, err)
	}
	if err := p.Membership.CheckReachable(ctx, id); err != nil {
		return err
	}
	p.Lock()
	p.Core.Joined()
	p.Unlock()
	p.Wake()
	return nil
}

// DialledBack asks a live member to dial this node at its advertised address, and returns the
// address of that member. The error wraps cluster.ErrUnreachable only if the member says that it
// cannot reach all ports.
func (p *Peer) DialledBack(ctx context.Context) (member netip.Addr, err error) {
	for _, id := range p.AlivePeers() {
		if p.Connected(talk.NodeID(id)) {
			return p.Membership.AddrOf(id.String()), p.Membership.CheckReachable(ctx, id)
		}
	}
	return netip.Addr{}, errors.New("no member is connected")
}

// Withdraw tells the others that this node will not be back. It is for a join that has failed.
func (p *Peer) Withdraw(ctx context.Context) error { return p.Membership.Leave(ctx) }

// portPatience is how long a connection to a member may take before its port is tested.
const portPatience = 2 * time.Second

// anyConnected waits for a connection to a live member. A busy machine may take long to make one,
// but if a member's port is closed, the error comes early.
func (p *Peer) anyConnected(ctx context.Context) (peer.ID, error) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	late := time.NewTimer(portPatience)
	defer late.Stop()
	for {
		if err := p.IfCloned(); err != nil {
			return "", err
		}
		for _, id := range p.AlivePeers() {
			if p.Connected(talk.NodeID(id)) {
				return id, nil
			}
		}
		select {
		case <-ctx.Done():
			return "", errors.New("no connection to the peer port of a member in time: is port 7072/tcp (or what they give as --peer-port) open there?")
		case <-late.C:
			if err := p.Membership.CheckPeerPorts(ctx); err != nil {
				return "", err
			}
		case <-tick.C:
		}
	}
}

// ErrLeft is returned by Run when the node has left the cluster for good.
var ErrLeft = errors.New("the node has left the cluster")
