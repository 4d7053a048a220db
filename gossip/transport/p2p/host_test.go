package p2p_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

func open(t *testing.T, key byte) host.Host {
	t.Helper()
	return p2ptest.Open(t, p2p.Config{Listen: "/ip4/127.0.0.1/tcp/0", Network: bytes.Repeat([]byte{key}, 32)})
}

// ask opens a stream, and returns what the other host writes on it.
func ask(t *testing.T, from, to host.Host) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := from.Connect(ctx, peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}); err != nil {
		return "", err
	}
	s, err := from.NewStream(ctx, to.ID(), "/greet")
	if err != nil {
		return "", err
	}
	defer s.Close()
	all, err := io.ReadAll(s)
	return string(all), err
}

func TestPrivateNetwork(t *testing.T) {
	testkit.Long(t)
	server := open(t, 1)
	server.SetStreamHandler("/greet", func(s network.Stream) {
		fmt.Fprintf(s, "hello %s", s.Conn().RemotePeer())
		s.Close()
	})
	friend, stranger := open(t, 1), open(t, 2)
	if got, err := ask(t, friend, server); err != nil || got != "hello "+friend.ID().String() {
		t.Errorf("a host with the key got %q, %v", got, err)
	}
	if got, err := ask(t, stranger, server); err == nil {
		t.Errorf("a host with another key got %q, want an error", got)
	}
}

func TestPortInUse(t *testing.T) {
	first := open(t, 1)
	h, err := p2p.Open(p2p.Config{Listen: first.Addrs()[0].String()})
	if err == nil {
		h.Close()
		t.Errorf("two hosts listen on %s, want an error", first.Addrs()[0])
	}
}

// TestListensForBothFamilies connects by IPv4 and by IPv6 to a host without a Listen address, as
// far as this machine supports them.
func TestListensForBothFamilies(t *testing.T) {
	server := p2ptest.Open(t, p2p.Config{})
	port, err := server.Network().ListenAddresses()[0].ValueForProtocol(ma.P_TCP)
	testkit.Must(t, err)
	for ip, addr := range map[string]string{"127.0.0.1": "/ip4/127.0.0.1/tcp/", "::1": "/ip6/::1/tcp/"} {
		own, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
		if err != nil {
			t.Logf("this machine has no %s: %v", ip, err)
			continue
		}
		own.Close()
		client := p2ptest.New(t)
		if err := client.Connect(t.Context(),
			peer.AddrInfo{ID: server.ID(), Addrs: []ma.Multiaddr{ma.StringCast(addr + port)}}); err != nil {
			t.Errorf("it is not reached at %s: %v", addr+port, err)
		}
	}
	number, err := strconv.Atoi(port)
	testkit.Must(t, err)
	if h, err := p2p.Open(p2p.Config{Port: number}); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("a port that is taken: got %v, want that it is in use", err)
		if err == nil {
			h.Close()
		}
	}
}
