package peertest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// Mute has the agent stop asking and answering other nodes, or do so again. Its gossip goes on.
func (a *Agent) Mute(mute bool) { a.muted.mute.Store(mute) }

// Intercept hands each stream of a protocol that other nodes open to the agent to f, with the agent's own handler.
// It resets those that are open, since nodes reuse streams. A nil f ends the interception.
func (a *Agent) Intercept(id protocol.ID, f Interceptor) {
	a.muted.interceptors.Store(id, f)
	for _, conn := range a.Host.Network().Conns() {
		for _, s := range conn.GetStreams() {
			if s.Protocol() == id && s.Stat().Direction == network.DirInbound {
				_ = s.Reset()
			}
		}
	}
}

// An Interceptor gets a stream in place of the handler serve, which it may call.
type Interceptor func(s network.Stream, serve network.StreamHandler)

// Intercept calls [Agent.Intercept] for all agents that run.
func (c *Cluster) Intercept(id protocol.ID, f Interceptor) {
	for _, n := range c.Live() {
		n.Agent.Intercept(id, f)
	}
}

// Reset is an [Interceptor] that serves no stream.
func Reset(s network.Stream, _ network.StreamHandler) { _ = s.Reset() }

// SetClock has the clock of n be ahead by that much whenever nodes compare their clocks.
func (n *Node) SetClock(ahead time.Duration) { n.Cluster.clocks.Store(n.ID, ahead) }

// tunnelHost gives a node a second host in the same network, for its tunnel.
type tunnelHost struct {
	host.Host
	node *memnet.Node
}

func (h tunnelHost) HostTransport(up transport.Upgrader, limits network.ResourceManager) transport.Transport {
	return h.node.HostTransport(up, limits)
}

// mutedHost is a libp2p host that can stop asking and answering about bids, awards, logs and data.
// Its gossip goes on, so the other nodes still see it alive.
type mutedHost struct {
	host.Host
	mute         atomic.Bool
	interceptors sync.Map // an Interceptor by protocol.ID
}

func mutes(id protocol.ID) bool {
	return slices.Contains([]string{"bid", "award", "data", "read", "logs"}, strings.Split(string(id)+"//", "/")[2])
}

func (h *mutedHost) NewStream(ctx context.Context, p libp2ppeer.ID, ids ...protocol.ID) (network.Stream, error) {
	if h.mute.Load() && mutes(ids[0]) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return h.Host.NewStream(ctx, p, ids...)
}

func (h *mutedHost) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(s network.Stream) {
		stored, _ := h.interceptors.Load(id)
		if intercept, _ := stored.(Interceptor); intercept != nil {
			intercept(s, serve)
			return
		}
		if !h.mute.Load() || !mutes(id) {
			serve(s)
			return
		}
		_, _ = io.Copy(io.Discard, s)
		time.Sleep(30 * time.Second) // longer than any node waits for an answer
		_ = s.Reset()
	})
}

// skewedHost is the libp2p host of a node whose clock may be wrong. All nodes of a test share one
// virtual clock, so it changes the time that its node sends to another by the difference between
// their clocks.
type skewedHost struct {
	host.Host
	node *Node
}

func (h *skewedHost) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(s network.Stream) {
		asker := api.NodeID(s.Conn().RemotePeer().String())
		serve(skewedStream{s, h.node.Cluster.ahead(h.node.ID) - h.node.Cluster.ahead(asker)})
	})
}

// ahead returns how far the clock of a node is ahead.
func (c *Cluster) ahead(id api.NodeID) time.Duration {
	by, _ := c.clocks.Load(id)
	d, _ := by.(time.Duration) // 0 if the clock is right
	return d
}

// skewedStream is a stream that changes the time in an answer which contains only a time.
type skewedStream struct {
	network.Stream
	by time.Duration
}

func (s skewedStream) Write(b []byte) (int, error) {
	if head, at, ok := bytes.Cut(b, []byte(`{"last":true,"time":`)); ok && len(head) == 1 {
		if ms, err := strconv.ParseInt(strings.TrimSuffix(string(at), "}"), 10, 64); err == nil {
			// The new time has as many digits as the old one.
			b = fmt.Appendf(slices.Clone(b[:len(b)-len(at)]), "%d}", ms+s.by.Milliseconds())
		}
	}
	return s.Stream.Write(b)
}
