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

// withTLS returns a listener on which the API answers with and without TLS, as the client wants it.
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

// ownCertificate returns a function that returns the certificate of the owner, or nil if there is none. It reads the files
// for each connection, so that a new certificate needs no restart. While they cannot be read, the last one goes on.
func (a *agent) ownCertificate() (func(*tls.ClientHelloInfo) (*tls.Certificate, error), error) {
	if a.TLSCert == "" && a.TLSKey == "" {
		return nil, nil
	}
	first, err := tls.LoadX509KeyPair(a.TLSCert, a.TLSKey)
	if err != nil {
		return nil, fmt.Errorf("read the certificate for the API (--tls-cert, --tls-key): %w", err)
	}
	var last atomic.Pointer[tls.Certificate]
	last.Store(&first)
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		now, err := tls.LoadX509KeyPair(a.TLSCert, a.TLSKey)
		if err != nil {
			a.Log.WithError(err).Warn("the certificate for the API cannot be read: the earlier one goes on")
			return last.Load(), nil
		}
		last.Store(&now)
		return &now, nil
	}, nil
}
