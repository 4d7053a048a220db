package rpc

import (
	"context"
	"fmt"
	"sync"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Config configures an [Endpoint]. All fields are needed.
type Config struct {
	Host   host.Host
	Self   api.NodeID
	Name   string                  // of this node
	NameOf func(api.NodeID) string // returns the name of another node
	Ctx    context.Context         // ends when this node begins to stop
	Log    logrus.FieldLogger
}

// An Endpoint is one node's side of all RPCs: it sends requests to other nodes, and serves theirs.
type Endpoint struct {
	Host      host.Host
	cfg       Config
	server    *p2p.Server
	bulk      *bulkStreams // nil on a node without a tunnel, see UseTunnel
	userCalls userLimits
	handlers  sync.Map // name of an operation → handler
	peers     sync.Map // api.NodeID → peer.ID, see PeerID
	nodes     sync.Map // peer.ID → api.NodeID, see Endpoint.NodeID
}

// New returns an Endpoint that can call other nodes. It serves them once [Endpoint.Serve] is called.
func New(cfg Config) *Endpoint {
	return &Endpoint{Host: cfg.Host, cfg: cfg, server: p2p.NewServer(cfg.Host, cfg.Log), userCalls: newUserLimits()}
}

// PeerID converts id to a libp2p peer ID. It remembers the result, since the loop needs it again and again.
func (e *Endpoint) PeerID(id api.NodeID) (peer.ID, error) {
	if known, ok := e.peers.Load(id); ok {
		return known.(peer.ID), nil
	}
	pid, err := peer.Decode(string(id))
	if err != nil {
		return "", fmt.Errorf("node id %.80q: %w", id, err)
	}
	e.peers.Store(id, pid)
	e.nodes.Store(pid, id)
	return pid, nil
}

// NodeID converts a libp2p peer ID to the id of a node.
func NodeID(p peer.ID) api.NodeID { return api.NodeID(p.String()) }

// NodeID is like the function [NodeID], but much faster for results of [Endpoint.PeerID].
func (e *Endpoint) NodeID(p peer.ID) api.NodeID {
	if known, ok := e.nodes.Load(p); ok {
		return known.(api.NodeID)
	}
	return NodeID(p)
}

// Connected reports whether this node has a connection to another one.
func (e *Endpoint) Connected(id api.NodeID) bool {
	pid, err := e.PeerID(id)
	return err == nil && e.Host.Network().Connectedness(pid) == network.Connected
}
