package agent

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"github.com/exitae337/orchestergo/api/certs"
)

// withTLS wraps the API's TCP listener so that it accepts both TLS and plain connections. It returns the listener of a Unix socket
// unchanged.
func (a *agent) withTLS(l net.Listener) (net.Listener, error) {
	if strings.HasPrefix(a.API, unixScheme) {
		return l, nil
	}
	own, err := a.ownCertificate()
	if err != nil {
		return nil, err
	}
	return certs.Listen(l, certs.Server(func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		issuer := a.issuer.Load()
		if issuer == nil {
			return nil, errors.New("this node is starting")
		}
		return issuer.Certificate(hello)
	}, own)), nil
}

// ownCertificate returns the TLS callback for the certificate in --tls-cert and --tls-key, or nil if these are not set. The callback
// reads the files for each connection, so that a renewed certificate needs no restart. While they cannot be read, it returns the
// last good one.
func (a *agent) ownCertificate() (func(*tls.ClientHelloInfo) (*tls.Certificate, error), error) {
	if a.TLSCert == "" && a.TLSKey == "" {
		return nil, nil
	}
	first, err := tls.LoadX509KeyPair(a.TLSCert, a.TLSKey)
	if err != nil {
		return nil, fmt.Errorf("cannot read the API certificate (--tls-cert, --tls-key): %w", err)
	}
	var last atomic.Pointer[tls.Certificate]
	last.Store(&first)
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		now, err := tls.LoadX509KeyPair(a.TLSCert, a.TLSKey)
		if err != nil {
			a.Log.WithError(err).Warn("failed to reload the API certificate; using the previous certificate")
			return last.Load(), nil
		}
		last.Store(&now)
		return &now, nil
	}, nil
}
