package httpproxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// dialTime bounds a dial to an outside server, and a handshake with any.
const dialTime = 5 * time.Second

// A request to an outside server gets loopMark in its header CDN-Loop (RFC 8586), since that server may be this cluster. With maxLoops of
// them it is refused, which leaves room for clusters behind each other.
const (
	loopMark = "orch"
	maxLoops = 4
)

func isLooping(r *http.Request) bool {
	return strings.Count(strings.Join(r.Header["Cdn-Loop"], ","), loopMark) >= maxLoops
}

// A security says how connections to a backend are protected.
type security int

const (
	cleartext  security = iota
	unverified          // TLS with any certificate
	verified            // TLS with one that this machine trusts
)

// A backendKey says where the connections of a backend go, and what is spoken on them.
type backendKey struct {
	Task            // of an outside server, only Attempt is set: to its host and port
	outside    bool // the server is no task
	h2c        bool
	security   security
	serverName string // for the handshake, or ""
	link       int    // see Table.Links
}

// backendKeys returns the keys for a route of the named site.
func (t Table) backendKeys(site string, r Route) (keys []backendKey) {
	if r.To != nil {
		return []backendKey{outsideKey(r)}
	}
	key := backendKey{h2c: r.H2C}
	if r.TLS {
		key.security = unverified
	}
	if r.TLS && !strings.HasPrefix(site, "*") {
		key.serverName = site
	}
	for _, task := range r.Tasks {
		key.Task = task
		key.link = t.Links[task.Node]
		keys = append(keys, key)
	}
	return keys
}

func outsideKey(r Route) backendKey {
	key := backendKey{outside: true, h2c: r.H2C, serverName: r.To.Hostname()}
	port := "80"
	if r.To.Scheme == "https" {
		port = "443"
		key.security = verified
	}
	if r.TLS {
		key.security = unverified
	}
	key.Attempt = net.JoinHostPort(r.To.Hostname(), cmp.Or(r.To.Port(), port))
	return key
}

// dial returns a new connection to a backend, on which the next bytes are HTTP.
func (p *Proxy) dial(ctx context.Context, key backendKey) (stream io.ReadWriteCloser, err error) {
	if key.outside {
		stream, err = (&net.Dialer{Timeout: dialTime}).DialContext(ctx, "tcp", key.Attempt)
	} else {
		stream, err = p.cfg.Dial(ctx, key.Task)
	}
	if err != nil || key.security == cleartext {
		return stream, err
	}
	return handshake(ctx, stream, key)
}

// handshake begins TLS on a stream, which it closes after an error.
func handshake(ctx context.Context, stream io.ReadWriteCloser, key backendKey) (io.ReadWriteCloser, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: key.serverName, InsecureSkipVerify: key.security == unverified}
	if key.h2c {
		config.NextProtos = []string{"h2"}
	}
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	c := tls.Client(streamConn{stream}, config)
	if err := c.HandshakeContext(ctx); err != nil {
		_ = stream.Close()
		return nil, fmt.Errorf("the TLS handshake has failed: %w", err)
	}
	return tlsStream{c, stream}, nil
}

// A tlsStream is TLS on a stream. It closes without an alert, which could wait forever since streams have no deadlines.
type tlsStream struct {
	*tls.Conn
	stream io.Closer
}

func (s tlsStream) Close() error { return s.stream.Close() }
func (s tlsStream) Reset() error { return reset(s.stream) }
