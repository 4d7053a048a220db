// Package rpc carries questions between nodes.
//
// A stream carries one question, and then answers until one is marked as the last. [Talk.Ask] asks, and the function
// given to [Talk.Serve] answers. Both also work between a node and itself, so whoever asks need not know who has the
// answer.
//
// Nodes ask each other questions for their own work, and on behalf of users. Users cannot keep nodes from asking what
// they need, however much they read: they have streams of their own.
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
	"github.com/exitae337/orchestergo/gossip/p2p"
)

// Config configures a Talk. All fields are needed.
type Config struct {
	Host   host.Host
	Self   api.NodeID
	Name   string                  // of this node
	NameOf func(api.NodeID) string // returns the name of another node
	Ctx    context.Context         // ends when this node begins to stop
	Log    logrus.FieldLogger
}

// Reply answers one question of a node. It returns the last answer, and sends those before it.
type Reply func(ctx context.Context, from api.NodeID, q Question, send func(Answer) error) Answer

// Talk asks other nodes, and answers them.
type Talk struct {
	Host    host.Host
	cfg     Config
	reply   Reply
	server  *p2p.Server
	reading reading
	peers   sync.Map // api.NodeID → peer.ID, see PeerID
}

// New returns a Talk that can ask. It answers once Serve is called.
func New(cfg Config) *Talk {
	return &Talk{Host: cfg.Host, cfg: cfg, server: p2p.NewServer(cfg.Host, cfg.Log), reading: newReading()}
}

// PeerID converts id to a libp2p peer ID. It remembers the result, since the loop needs it again and again.
func (p *Talk) PeerID(id api.NodeID) (peer.ID, error) {
	if known, ok := p.peers.Load(id); ok {
		return known.(peer.ID), nil
	}
	pid, err := peer.Decode(string(id))
	if err != nil {
		return "", fmt.Errorf("node id %.80q: %w", id, err)
	}
	p.peers.Store(id, pid)
	return pid, nil
}

// NodeID converts a libp2p peer ID to the id of a node.
func NodeID(p peer.ID) api.NodeID { return api.NodeID(p.String()) }

// Connected reports whether this node has a connection to another one.
func (p *Talk) Connected(id api.NodeID) bool {
	pid, err := p.PeerID(id)
	return err == nil && p.Host.Network().Connectedness(pid) == network.Connected
}
