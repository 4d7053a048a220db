// Package certifier gives the domains of the cluster their certificates. It opens those of the table and of secrets for handshakes,
// signs those of private names, and orders from the authority what package domains says is due.
package certifier

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/network/acme"
	"github.com/exitae337/orchestergo/peer/state"
)

// A Certifier has the certificates of one node. It is safe for concurrent use.
type Certifier struct {
	state   *state.State
	writer  record.Writer
	checker acme.Checker
	private *certs.Issuer
	// standIn returns a certificate that nobody trusts. With it, a proxy that sends all requests to port 443 can pass on a challenge.
	standIn func() (*tls.Certificate, error)
	wake    chan struct{} // has a value if the sites may have changed

	current atomic.Pointer[snapshot] // never nil

	mu     sync.Mutex
	opened map[string]*opened // by the name under which it is sealed
}

// A snapshot holds the arguments of the last call of Set. It is immutable.
type snapshot struct {
	index *index.Index
	sites index.Map[*domains.Site]
}

// opened is a sealed certificate, which is opened when it is first needed.
type opened struct {
	version gossip.Stamp
	bundle  func() (*acme.Bundle, error)
}

// New returns the Certifier of the node with that state.
func New(s *state.State) (*Certifier, error) {
	key, err := s.Config.Secret.AccountKey()
	if err != nil {
		return nil, err
	}
	account, err := acme.NewAccount(key)
	if err != nil {
		return nil, err
	}
	c := &Certifier{
		state: s, writer: core.NewWriter(s.ID, s.Boot), wake: make(chan struct{}, 1), opened: map[string]*opened{},
		checker: acme.Checker{Account: account, Lookup: net.DefaultResolver.LookupNetIP, Dial: new(net.Dialer).DialContext},
		standIn: sync.OnceValues(func() (*tls.Certificate, error) {
			nobody, err := identity.NewSecret().DomainIssuer()
			if err != nil {
				return nil, err
			}
			return nobody.Certificate(&tls.ClientHelloInfo{ServerName: "no-certificate-yet.internal"})
		}),
	}
	if s.Config.LookupIP != nil {
		c.checker.Lookup = s.Config.LookupIP
	}
	c.current.Store(&snapshot{})
	c.private, err = s.Config.Secret.DomainIssuer()
	return c, err
}

// Set says which sites there are in w.
func (c *Certifier) Set(w *world.World, sites index.Map[*domains.Site]) {
	c.current.Store(&snapshot{w.Index, sites})
	if sites.Len() > 0 {
		state.Signal(c.wake)
	}
}

// forgetUnused drops the opened certificates that no site has any more.
func (c *Certifier) forgetUnused() {
	current := c.current.Load()
	used := map[*opened]bool{}
	for s := range current.sites.Values() {
		used[c.sealedOf(current.index, *s)] = true
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.opened, func(_ string, o *opened) bool { return !used[o] })
}

// sealedOf returns the sealed certificate of a site, or nil.
func (c *Certifier) sealedOf(x *index.Index, s domains.Site) *opened {
	var name string
	var version gossip.Stamp
	var value record.SealedValue
	if cert := x.Certificate(s.Name); s.Source == api.SourceAuthority && cert != nil {
		name = record.CertificateSealName(s.Name)
		version = cert.Stamp
		value = record.SealedValue{Sealed: cert.Sealed}
	} else if secret := x.Secret(s.Secret); s.Source == api.SourceSecret && secret != nil {
		name = secret.Name
		version = secret.Stamp
		value = secret.Values[0]
	} else {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if o := c.opened[name]; o == nil || o.version != version {
		c.opened[name] = &opened{version, sync.OnceValues(func() (*acme.Bundle, error) {
			text, err := c.state.Unseal(name, value)
			if err != nil {
				return nil, errors.New("no cluster key can decrypt the secret")
			}
			return acme.ParseBundle(plainText(text))
		})}
	}
	return c.opened[name]
}

// plainText returns PEM as package pem reads it, from files that an editor has saved or a person has joined: without byte order marks,
// and with each block on lines of its own.
func plainText(text []byte) []byte {
	return []byte(strings.NewReplacer("\ufeff", "", "----------", "-----\n-----").Replace(strings.ReplaceAll(string(text), "-----\ufeff", "-----\n")))
}

// bundleOf returns the certificate that the table has for a site in w.
func (c *Certifier) bundleOf(w *world.World, s domains.Site) (*acme.Bundle, error) {
	sealed := c.sealedOf(w.Index, s)
	if sealed == nil {
		return nil, errMissing
	}
	return sealed.bundle()
}

var errMissing = errors.New("secret not found")

// Certificate returns the certificate for a handshake with the named site, or nil. One that has expired is still returned, so that
// clients can say so.
func (c *Certifier) Certificate(site string) (cert *tls.Certificate) {
	current := c.current.Load()
	s := current.sites.Get(site)
	if s == nil {
		return nil
	}

	if sealed := c.sealedOf(current.index, *s); sealed != nil {
		if b, err := sealed.bundle(); err == nil {
			return &b.Certificate
		}
	}
	switch s.Source { // after an error, cert is nil and the handshake fails
	case api.SourceCluster:
		cert, _ = c.private.Certificate(&tls.ClientHelloInfo{ServerName: site})
	case api.SourceAuthority:
		cert, _ = c.standIn()
	}
	return cert
}

// Challenge returns the answer to the ACME challenge at a path of the named site. It returns false for other paths, and while orch orders
// no certificate for the site: its tasks may order their own.
func (c *Certifier) Challenge(site, path string) (answer string, ok bool) {
	answer, ok = c.checker.Account.Answer(path)
	if !ok {
		return "", false
	}

	s := c.current.Load().sites.Get(site)
	if s == nil || s.Source != api.SourceAuthority || !c.name(c.state.View(), *s).ExpectsChallenge() {
		return "", false
	}
	return answer, true
}

// name returns what decides about the certificate of a site in w.
func (c *Certifier) name(w *world.World, s domains.Site) domains.CertState {
	n := domains.CertState{Site: s, World: w, Account: c.checker.Account.Thumbprint}
	if s.Source == api.SourceAuthority && n.Certificate() != nil {
		_, err := c.bundleOf(w, s)
		n.Unreadable = err != nil
	}
	return n
}

// Statuses returns the sites of w as users see them, each with only what is wrong with its certificate as the reason.
func (c *Certifier) Statuses(w *world.World, sites []domains.Site) []api.DomainStatus {
	all := make([]api.DomainStatus, 0, len(sites))
	for _, s := range sites {
		var own domains.UserCertificate
		if s.Source == api.SourceSecret {
			own = c.ownOf(w, s)
		}
		all = append(all, c.name(w, s).Status(own))
	}
	domains.WarnOfLimit(w, all)
	return all
}

// issuerOf returns who has signed a certificate, for people.
func issuerOf(leaf *x509.Certificate) string {
	return cmp.Or(strings.Join(leaf.Issuer.Organization, ", "), leaf.Issuer.CommonName)
}
