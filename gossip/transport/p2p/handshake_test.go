package p2p_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
)

func TestOneCipher(t *testing.T) {
	config := func(keyType int) p2p.Config {
		key, _, err := crypto.GenerateKeyPair(keyType, 0)
		testkit.Must(t, err)
		return p2p.Config{Key: key, Listen: "/ip4/127.0.0.1/tcp/0", Network: bytes.Repeat([]byte{1}, 32)}
	}
	data, node := config(crypto.Secp256k1), config(crypto.Ed25519)
	const want = "/orch/noise-only/yamux/1"
	text := strings.Repeat("more than a window ", 30_000)
	for name, dialer := range map[string]p2p.Config{"data": data, "main": config(crypto.Ed25519)} {
		t.Run(name, func(t *testing.T) {
			from, to := p2ptest.Open(t, dialer), p2ptest.Open(t, node)
			to.SetStreamHandler("/greet", func(s network.Stream) {
				_, _ = io.WriteString(s, text)
				s.Close()
			})
			if got, err := ask(t, from, to); err != nil || got != text {
				t.Fatalf("got %d bytes and %v, want the %d that were sent", len(got), err, len(text))
			}
			if got := from.Network().Conns()[0].ConnState().StreamMultiplexer; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
