package p2p

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
)

// noiseOnly names yamux on a connection that drops the cipher of the private network after its handshake. That cipher takes more than
// twice the CPU time of Noise, whose output it encrypts again.
const noiseOnly protocol.ID = "/orch/noise-only/yamux/1"

var errNoProof = errors.New("the peer did not prove that it has the network key")

// handshaker is Noise, followed by what data connections need.
type handshaker struct {
	sec.SecureTransport
	sockets *sockets
	key     pnet.PSK
}

// underlay is the connection on which Noise runs: first that of the private network, and then perhaps the socket below it.
type underlay struct{ net.Conn }

func (h handshaker) SecureInbound(ctx context.Context, private net.Conn, p peer.ID) (sec.SecureConn, error) {
	under := &underlay{private}
	c, err := h.SecureTransport.SecureInbound(ctx, under, p)
	if err != nil {
		return nil, err
	}
	return c, h.finish(ctx, c, under, h.sendProof, h.checkProof)
}

func (h handshaker) SecureOutbound(ctx context.Context, private net.Conn, p peer.ID) (sec.SecureConn, error) {
	under := &underlay{private}
	c, err := h.SecureTransport.SecureOutbound(ctx, under, p)
	if err != nil {
		return nil, err
	}
	// This host has sent the last message of the handshake. If it also sent the next, the peer could read both at once with the old cipher.
	return c, h.finish(ctx, c, under, h.checkProof, h.sendProof)
}

// finish marks the socket of a data connection as bulk. It moves c to that socket, and takes the steps in which the hosts exchange their
// proofs.
func (h handshaker) finish(ctx context.Context, c sec.SecureConn, under *underlay, steps ...func(sec.SecureConn) error) error {
	socket := h.sockets.of(c)
	if socket == nil {
		return net.ErrClosed
	}
	if isDataConn(c) {
		socket.makeBulk()
	}

	under.Conn = socket
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	for _, step := range steps {
		if err := step(c); err != nil {
			return fmt.Errorf("the network key handshake failed: %w", err)
		}
	}
	return nil
}

// proof returns what shows the host to that the host from has the key of the network. Noise has authenticated both IDs, so it is of no use
// to a third host, or in the other direction.
func (h handshaker) proof(from, to peer.ID) []byte {
	mac := hmac.New(sha256.New, h.key)
	fmt.Fprintf(mac, "%s %s %s", noiseOnly, from, to)
	return mac.Sum(nil)
}

func (h handshaker) sendProof(c sec.SecureConn) error {
	_, err := c.Write(h.proof(c.LocalPeer(), c.RemotePeer()))
	return err
}

func (h handshaker) checkProof(c sec.SecureConn) error {
	got := make([]byte, sha256.Size)
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if !hmac.Equal(got, h.proof(c.RemotePeer(), c.LocalPeer())) {
		return errNoProof
	}
	return nil
}
