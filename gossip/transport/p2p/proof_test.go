package p2p

import (
	"encoding/hex"
	"errors"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/exitae337/orchestergo/api/testkit"
)

// Other releases have to compute the same proof.
func TestProofIsPinned(t *testing.T) {
	const want = "0d36ae258aa45f83f4e6fde3c7b6b1a17d753e8815f3fa152bf4dc4c43c104fe"
	if got := hex.EncodeToString(handshaker{key: []byte("key")}.proof("a", "b")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The proof alone keeps two networks apart: here the handshake is not hidden by their ciphers.
func TestProofOfAnotherNetwork(t *testing.T) {
	end := func(c net.Conn, networkKey string) (handshaker, peer.ID) {
		key, _, err := crypto.GenerateKeyPair(crypto.Ed25519, 0)
		testkit.Must(t, err)
		id, err := peer.IDFromPrivateKey(key)
		testkit.Must(t, err)
		security, err := noise.New(noise.ID, key, []upgrader.StreamMuxer{{ID: noiseOnly}})
		testkit.Must(t, err)
		wrapped, err := manet.WrapNetConn(c)
		testkit.Must(t, err)
		h := handshaker{security, &sockets{open: map[string]*socket{}}, []byte(networkKey)}
		h.sockets.add(wrapped)
		return h, id
	}
	l := testkit.Listen(t)
	out, err := net.Dial("tcp", l.Addr().String())
	testkit.Must(t, err)
	in, err := l.Accept()
	testkit.Must(t, err)
	defer in.Close()
	client, _ := end(out, "one")
	server, serverID := end(in, "another")
	accepted := make(chan error)
	go func() {
		_, err := server.SecureInbound(t.Context(), in, "")
		accepted <- err
	}()
	if _, err := client.SecureOutbound(t.Context(), out, serverID); !errors.Is(err, errNoProof) {
		t.Errorf("the client: got %v, want %v", err, errNoProof)
	}
	out.Close()
	if err := <-accepted; err == nil {
		t.Error("the server has accepted a client that sent no proof")
	}
}
