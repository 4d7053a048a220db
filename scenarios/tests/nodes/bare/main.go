// Command bare is the baseline for the cost of an idle node. It runs encrypted Serf and a libp2p
// host (TCP, Noise, private network) that is connected to all others, and nothing else. What an
// idle node of orch uses beyond that is the cost of orch itself.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/hashicorp/serf/serf"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// secret is the key of the bare nodes. It protects nothing.
const secret = "bare nodes on loopback"

// checkEvery is how often a node checks whether it is connected to all others, until it is.
const checkEvery = 100 * time.Millisecond

type options struct {
	name       string
	gossipPort int
	peerPort   int
	join       string
	expect     int
	ready      string
}

func main() {
	var o options
	flag.StringVar(&o.name, "name", "", "name of the node")
	flag.IntVar(&o.gossipPort, "gossip-port", 0, "port of Serf")
	flag.IntVar(&o.peerPort, "peer-port", 0, "port of libp2p")
	flag.StringVar(&o.join, "join", "", "address of another node's Serf")
	flag.IntVar(&o.expect, "expect", 1, "how many nodes there will be")
	flag.StringVar(&o.ready, "ready", "", "file to write once connected to all")
	flag.Parse()
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := o.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "bare: error:", err)
		os.Exit(1)
	}
}

// run runs a node until ctx ends.
func (o options) run(ctx context.Context) error {
	key := sha256.Sum256([]byte(secret))
	h, err := p2p.Open(p2p.Config{Listen: "/ip4/127.0.0.1/tcp/" + strconv.Itoa(o.peerPort), Network: key[:]})
	if err != nil {
		return err
	}
	defer h.Close()
	events := make(chan serf.Event, 64)
	s, err := o.openSerf(key[:], h, events)
	if err != nil {
		return err
	}
	defer func() { _ = s.Shutdown() }() // the process ends
	if o.join != "" {
		if _, err := s.Join([]string{o.join}, true); err != nil {
			return fmt.Errorf("join %s: %w", o.join, err)
		}
	}
	return o.mesh(ctx, s, h, events)
}

// openSerf starts Serf with the profile that orch calls lan.
func (o options) openSerf(key []byte, h host.Host, events chan serf.Event) (*serf.Serf, error) {
	c := serf.DefaultConfig()
	c.Init()
	c.NodeName = o.name
	c.Tags["id"], c.Tags["port"] = h.ID().String(), strconv.Itoa(o.peerPort)
	c.EventCh = events
	c.LogOutput = io.Discard
	c.MemberlistConfig.LogOutput = io.Discard
	c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort = "127.0.0.1", o.gossipPort
	c.MemberlistConfig.AdvertiseAddr, c.MemberlistConfig.AdvertisePort = "127.0.0.1", o.gossipPort
	c.MemberlistConfig.SecretKey = key
	s, err := serf.Create(c)
	if err != nil {
		return nil, fmt.Errorf("open serf: %w", err)
	}
	return s, nil
}

// mesh connects to the members of the cluster until it is connected to all. It reads the events
// of Serf until ctx ends.
func (o options) mesh(ctx context.Context, s *serf.Serf, h host.Host, events <-chan serf.Event) error {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.ShutdownCh():
			return errors.New("serf has shut itself down")
		case <-events:
		case <-tick.C:
			dialAll(ctx, s, h)
			if s.NumNodes() < o.expect || len(h.Network().Peers()) < o.expect-1 {
				continue
			}
			if err := os.WriteFile(o.ready, nil, 0o600); err != nil {
				return err
			}
			tick.Stop() // idle from here on
		}
	}
}

// dialAll connects to the members that it is not connected to yet. Failed dials are repeated at
// the next check.
func dialAll(ctx context.Context, s *serf.Serf, h host.Host) {
	for _, m := range s.Members() {
		id, err := peer.Decode(m.Tags["id"])
		if err != nil || id >= h.ID() { // of two, the one with the greater id dials
			continue
		}
		info, err := peer.AddrInfoFromString(fmt.Sprintf("/ip4/%s/tcp/%s/p2p/%s", m.Addr, m.Tags["port"], id))
		if err != nil {
			continue
		}
		dial, cancel := context.WithTimeout(ctx, 5*time.Second)
		_ = h.Connect(dial, *info)
		cancel()
	}
}
