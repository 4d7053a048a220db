package rest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
)

// secureTimeout limits the TLS handshake and server verification, which can be slow on a busy server.
const secureTimeout = 10 * time.Second

// fingerprintOf extracts the fingerprint of the cluster's TLS key from the end of a token. It returns "" if there is none.
func fingerprintOf(token string) string {
	rest, ok := strings.CutPrefix(token, api.TokenPrefix)
	_, fingerprint, _ := strings.Cut(rest, "-")
	if !ok {
		return ""
	}
	return fingerprint
}

// overTLS wraps dial with TLS. The returned function fails with ErrWithheld if it cannot verify the server.
func (t *trusted) overTLS(dial transportDial) transportDial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		secure := tls.Client(conn, &tls.Config{
			ServerName: host, MinVersion: tls.VersionTLS12, NextProtos: []string{certs.ClusterProtocol, "http/1.1"},
			InsecureSkipVerify: true, //nolint:gosec // checkServer does it
		})
		ctx, cancel := context.WithTimeout(ctx, secureTimeout)
		defer cancel()
		if err := secure.HandshakeContext(ctx); err != nil {
			if errors.As(err, new(tls.RecordHeaderError)) {
				err = withheld("if the network is safe for a token in clear text, write http://"+address,
					"the server at %s does not speak HTTPS", address)
			}
			return nil, errors.Join(err, conn.Close())
		}
		if err := t.checkServer(ctx, secure, host); err != nil {
			return nil, errors.Join(err, secure.Close())
		}
		return secure, nil
	}
}

// checkServer verifies the server's identity. The server must have the key that matches the token's fingerprint, present a trusted
// certificate for host, or prove that it knows the token. Otherwise the error wraps ErrWithheld.
func (t *trusted) checkServer(ctx context.Context, conn *tls.Conn, host string) error {
	chain := conn.ConnectionState().PeerCertificates
	if t.fingerprint != "" && certs.Fingerprint(chain[0]) == t.fingerprint {
		return nil
	}
	others := x509.NewCertPool()
	for _, c := range chain[1:] {
		others.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{DNSName: host, Intermediates: others})
	if err == nil {
		return nil
	}
	if proof := checkProofUntil(ctx, conn, t.key); !errors.Is(proof, errUnproven) {
		return proof // nil, or the connection broke
	}
	if len(t.key) == 0 {
		return withheld("set ORCH_TOKEN: the token is also used to verify the server",
			"no token is set, and this host does not trust the certificate of %s", conn.RemoteAddr())
	}
	return withheld("check the address; if the cluster secret was rotated (orch token rotate), create a new token",
		"cannot verify that the server at %s belongs to the token's cluster (%v)", conn.RemoteAddr(), err)
}
