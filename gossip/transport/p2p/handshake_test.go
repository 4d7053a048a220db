package p2p_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

// withBothCiphers returns cfg with libp2p's own transport, which offers two ciphers.
func withBothCiphers(t *testing.T, cfg p2p.Config) p2p.Config {
	cfg.Transport = func(_ transport.Upgrader, limits network.ResourceManager) transport.Transport {
		muxers := []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: yamux.DefaultTransport}}
		security, err := noise.New(noise.ID, cfg.Key, muxers)
		testkit.Must(t, err)
		up, err := upgrader.New([]sec.SecureTransport{security}, muxers, cfg.Network, limits, nil)
		testkit.Must(t, err)
		plain, err := tcp.NewTCPTransport(up, limits, nil)
		testkit.Must(t, err)
		return plain
	}
	return cfg
}

func TestChoiceOfCiphers(t *testing.T) {
	config := func(keyType int) p2p.Config {
		key, _, err := crypto.GenerateKeyPair(keyType, 0)
		testkit.Must(t, err)
		return p2p.Config{Key: key, Listen: "/ip4/127.0.0.1/tcp/0", Network: bytes.Repeat([]byte{1}, 32)}
	}
	data, node := config(crypto.Secp256k1), config(crypto.Ed25519)
	text := strings.Repeat("more than a window ", 30_000)
	for name, c := range map[string]struct {
		from, to p2p.Config
		want     protocol.ID
	}{
		"data":                  {data, node, "/orch/noise-only/yamux/1"},
		"data to two ciphers":   {data, withBothCiphers(t, node), yamux.ID},
		"data from two ciphers": {withBothCiphers(t, data), node, yamux.ID},
		"main":                  {config(crypto.Ed25519), node, "/orch/noise-only/yamux/1"},
	} {
		t.Run(name, func(t *testing.T) {
			from, to := p2ptest.Open(t, c.from), p2ptest.Open(t, c.to)
			to.SetStreamHandler("/greet", func(s network.Stream) {
				_, _ = io.WriteString(s, text)
				s.Close()
			})
			if got, err := ask(t, from, to); err != nil || got != text {
				t.Fatalf("got %d bytes and %v, want the %d that were sent", len(got), err, len(text))
			}
			if got := from.Network().Conns()[0].ConnState().StreamMultiplexer; got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
