package memnet

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Host returns a libp2p host that listens on the peer port of the node. It uses libp2p's own
// code, as over TCP, except for the sockets; encryption is left out. (libp2p's mocknet has no
// deadlines, no dials that are refused, and no links that are cut during a call.) The caller
// closes it.
func (nd *Node) Host(key crypto.PrivKey) (host.Host, error) {
	h, err := p2p.Open(p2p.Config{
		Listen:    fmt.Sprintf("/ip4/%s/tcp/%d", nd.addr, PeerPort),
		Key:       key,
		Transport: nd.HostTransport,
	})
	if err != nil {
		return nil, fmt.Errorf("memnet host %s: %w", nd.name, err)
	}
	return h, nil
}

// HostTransport is the field Transport of [p2p.Config] for further hosts of the node.
func (nd *Node) HostTransport(up transport.Upgrader, limits network.ResourceManager) transport.Transport {
	return &hostTransport{node: nd, upgrader: up, rcmgr: limits}
}

// hostTransport is a TCP transport of libp2p over memnet.
type hostTransport struct {
	node     *Node
	upgrader transport.Upgrader
	rcmgr    network.ResourceManager
}

var _ transport.Transport = (*hostTransport)(nil)

func (t *hostTransport) Protocols() []int { return []int{ma.P_TCP} }
func (t *hostTransport) Proxy() bool      { return false }

func (t *hostTransport) CanDial(addr ma.Multiaddr) bool {
	_, err := t.address(addr)
	return err == nil
}

func (t *hostTransport) address(addr ma.Multiaddr) (*net.TCPAddr, error) {
	a, err := manet.ToNetAddr(addr)
	if err != nil {
		return nil, err
	}
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return nil, errors.New("memnet: only TCP addresses")
	}
	return tcp, nil
}

func (t *hostTransport) Dial(ctx context.Context, raddr ma.Multiaddr, p peer.ID) (transport.CapableConn, error) {
	scope, err := t.rcmgr.OpenConnection(network.DirOutbound, true, raddr)
	if err != nil {
		return nil, err
	}
	c, err := t.dial(ctx, raddr, p, scope)
	if err != nil {
		scope.Done()
		return nil, err
	}
	return c, nil
}

func (t *hostTransport) dial(ctx context.Context, raddr ma.Multiaddr,
	p peer.ID, scope network.ConnManagementScope) (transport.CapableConn, error) {
	if err := scope.SetPeer(p); err != nil {
		return nil, err
	}
	addr, err := t.address(raddr)
	if err != nil {
		return nil, err
	}
	raw, err := t.node.Dial(ctx, "tcp", addr.String())
	if err != nil {
		return nil, err
	}
	c, err := manet.WrapNetConn(raw)
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return t.upgrader.Upgrade(ctx, t, c, network.DirOutbound, p, scope)
}

func (t *hostTransport) Listen(laddr ma.Multiaddr) (transport.Listener, error) {
	addr, err := t.address(laddr)
	if err != nil {
		return nil, err
	}
	l, err := t.node.listen(addr.Port)
	if err != nil {
		return nil, err
	}
	ml, err := manet.WrapNetListener(l)
	if err != nil {
		_ = l.Close()
		return nil, err
	}
	return t.upgrader.UpgradeGatedMaListener(t, t.upgrader.GateMaListener(ml)), nil
}
