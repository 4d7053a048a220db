package p2p

import (
	"context"
	"net"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/sec"
)

// plaintext is the unencrypted handshake of [Config.Transport]. It ends with its context, as Noise
// does. libp2p's own version ignores the context, so a silent peer would keep a host from closing.
type plaintext struct{ sec.SecureTransport }

func (t plaintext) SecureInbound(ctx context.Context, conn net.Conn, p peer.ID) (sec.SecureConn, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	return t.SecureTransport.SecureInbound(ctx, conn, p)
}

func (t plaintext) SecureOutbound(ctx context.Context, conn net.Conn, p peer.ID) (sec.SecureConn, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	return t.SecureTransport.SecureOutbound(ctx, conn, p)
}
