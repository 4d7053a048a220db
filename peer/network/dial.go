package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// dialTask connects a client to a port of a task on any node.
func (n *Network) dialTask(ctx context.Context, client mesh.Client, node api.NodeID, task string, port uint16) (mesh.Conn, error) {
	if node == n.state.ID {
		c, err := n.dialOwn(ctx, client.Address, "tcp", task, port)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil, mesh.ErrClosed
		}
		if err != nil {
			return nil, err
		}
		return c.(mesh.Conn), nil
	}
	pid, err := n.state.RPC.PeerID(node)
	if err != nil || n.tunnel == nil {
		return nil, errors.New("the address of the task's node is unknown")
	}
	c, err := n.tunnel.Dial(ctx, client.User, pid, task, port)
	if errors.Is(err, tunnel.Refused) {
		return nil, mesh.ErrClosed
	}
	return c, err
}

// dialSession opens a UDP session with a port of a task on any node.
func (n *Network) dialSession(ctx context.Context, node api.NodeID, task string, port uint16) (mesh.Session, error) {
	if node == n.state.ID {
		c, err := n.dialOwn(ctx, netip.AddrPort{}, "udp", task, port)
		if err != nil {
			return nil, err
		}
		return tunnel.NewSession(c)
	}
	pid, err := n.state.RPC.PeerID(node)
	if err != nil || n.tunnel == nil {
		return nil, errors.New("the address of the task's node is unknown")
	}
	return n.tunnel.DialSession(ctx, pid, task, port)
}

// roundTrip returns the round-trip time to another node, or 0 if that is unknown.
func (n *Network) roundTrip(node api.NodeID) time.Duration {
	pid, err := n.state.RPC.PeerID(node)
	if err != nil || n.tunnel == nil {
		return 0
	}
	return n.tunnel.RoundTrip(pid)
}

// accept connects a stream that another node has opened through the tunnel to a port of a task of this node.
func (n *Network) accept(ctx context.Context, _ peer.ID, network, task string, port uint16) (net.Conn, error) {
	return n.dialOwn(ctx, netip.AddrPort{}, network, task, port)
}

// dialOwn connects a client to a port of a task of this node. The network is "tcp", where the result has the method
// CloseWrite, or "udp".
func (n *Network) dialOwn(ctx context.Context, client netip.AddrPort, network, task string, port uint16) (net.Conn, error) {
	h, err := n.runningTask(task)
	if err != nil {
		return nil, err
	}

	conn, err := n.dialContainer(ctx, client, network, h, port)
	if err != nil {
		return nil, err
	}
	n.state.Activity.Add(h.ID, conn)
	return conn, nil
}

// dialContainer implements dialOwn for the task's container h.
func (n *Network) dialContainer(
	ctx context.Context, client netip.AddrPort, network string, h action.Container, port uint16,
) (net.Conn, error) {
	switch at := netip.AddrPortFrom(h.Address, port); {
	case n.cfg.DialContainer != nil && network == "tcp":
		return n.cfg.DialContainer(h.ID)
	case h.Address.IsValid() && network == "udp":
		return n.mesh.DialPacket(ctx, at)
	case h.Address.IsValid():
		return n.mesh.Dial(ctx, client, at)
	}
	for _, at := range h.Labels.Ports { // it is on the network of the node, or publishes its ports there
		if cmp.Or(at.Protocol, "tcp") != network || cmp.Or(at.Target, at.Published) != int(port) {
			continue
		}
		host := "127.0.0.1"
		if ip, err := netip.ParseAddr(at.HostIP); err == nil && !ip.IsUnspecified() {
			host = at.HostIP
		}
		return n.dialOnNode(ctx, network, host, at.Published)
	}
	if network == "tcp" && n.servesOnNode(h, port) {
		return n.dialOnNode(ctx, network, "127.0.0.1", int(port))
	}
	return nil, fmt.Errorf("%w: the task cannot be reached on port %d", tunnel.NoTask, port)
}

// dialOnNode connects to a port that a task has on the node's own network. It refuses the API's port on loopback, where the client would
// have the rights of the agent's user.
func (n *Network) dialOnNode(ctx context.Context, network, host string, port int) (net.Conn, error) {
	if network == "tcp" && net.ParseIP(host).IsLoopback() && slices.Contains(n.cfg.APIPorts, port) {
		return nil, fmt.Errorf("%w: port %d is reserved for the orch API", tunnel.NoTask, port)
	}
	return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(host, strconv.Itoa(port)))
}

// servesOnNode reports whether the container h takes the requests of a domain at that port of the node's own network.
func (n *Network) servesOnNode(h action.Container, port uint16) (ok bool) {
	n.state.Read(func(c *core.Core) {
		ok = slices.Contains(c.Table.Job(h.Labels.Job).DomainPortsOnNode(&h.Container), port)
	})
	return ok
}

// runningTask returns the container of an attempt ("db.0@2") of this node.
func (n *Network) runningTask(task string) (found action.Container, err error) {
	id, err := api.ParseTaskID(task)
	if err != nil {
		return found, err
	}
	n.state.Read(func(c *core.Core) {
		if h := c.Machine.RunningContainer(id); h != nil {
			found = *h
		} else {
			err = fmt.Errorf("%w: task %s is not running on this node", tunnel.NoTask, task)
		}
	})
	return found, err
}
