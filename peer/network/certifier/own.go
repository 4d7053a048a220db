package certifier

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/network/acme"
)

// ownOf returns what the certificate is worth that the table has for a site.
func (c *Certifier) ownOf(w *world.World, s domains.Site) domains.UserCertificate {
	b, err := c.bundleOf(w, s)
	return describeOwn(s.Name, b, err)
}

// describeOwn says what b is worth for the named site. Err is why there is no b.
func describeOwn(site string, b *acme.Bundle, err error) domains.UserCertificate {
	if errors.Is(err, errMissing) {
		return domains.UserCertificate{Fault: err.Error()}
	}
	if err != nil {
		return domains.UserCertificate{Fault: "expected PEM with the certificate, then its chain, and an unencrypted key: " + err.Error()}
	}
	own := domains.UserCertificate{NotBefore: b.Leaf.NotBefore, NotAfter: b.Leaf.NotAfter, Issuer: issuerOf(b.Leaf)}
	if b.Leaf.VerifyHostname(strings.Replace(site, "*", "any-label-at-all", 1)) != nil {
		own.Fault = fmt.Sprintf("the certificate is for %.200q", strings.Join(b.Leaf.DNSNames, " "))
	}
	return own
}

// CheckSecret returns an Invalid error if a site has a good certificate in the named secret, and would have a worse one with that value.
// Nobody can read a secret back, so the good one would be lost.
func (c *Certifier) CheckSecret(w *world.World, name string, value []byte) error {
	for _, s := range domains.Sites(w) {
		if s.Secret != name {
			continue
		}
		old, err := c.bundleOf(w, s)
		if describeOwn(s.Name, old, err).WhyInvalid(w.Now) != "" {
			continue
		}
		next, err := acme.ParseBundle(plainText(value))
		if why := describeOwn(s.Name, next, err).WhyInvalid(w.Now); why != "" {
			return api.Errorf(api.Invalid,
				"secret %s was not changed: the new value is not a valid certificate for domain %s: %s", name, s.Name, why).
				WithHint("store a valid certificate, or first remove the domain's cert option from job %s", s.Routes[0].Job)
		}
		if why := whyLessTrusted(old, next, nil); why != "" {
			return api.Errorf(api.Invalid,
				"secret %s was not changed: clients of domain %s may not trust the new certificate: %s", name, s.Name, why).
				WithHint("to use the certificate anyway, store it in another secret and update the cert option of job %s", s.Routes[0].Job)
		}
	}
	return nil
}

// CheckJob returns an Invalid error if spec gives a site that has a good certificate a secret that has none.
func (c *Certifier) CheckJob(w *world.World, spec api.Job) error {
	old := w.Job(spec.Name)
	if old == nil || old.Removed || len(spec.Domains) == 0 {
		return nil
	}
	for _, d := range spec.Domains {
		had := slices.ContainsFunc(old.Spec.Domains, func(o api.Domain) bool { return o.Name == d.Name && o.Cert == d.Cert })
		site := domains.SiteOf(w, d.Name)
		if d.Cert == "" || had || site == nil || c.ownOf(w, *site).WhyInvalid(w.Now) != "" {
			continue
		}
		next := domains.Site{Name: d.Name, Source: api.SourceSecret, Secret: d.Cert}
		if why := c.ownOf(w, next).WhyInvalid(w.Now); why != "" {
			return api.Errorf(api.Invalid,
				"the certificate of domain %s was not changed: secret %s has no valid certificate for the domain: %s", d.Name, d.Cert, why).
				WithHint("first store a valid certificate in the secret")
		}
	}
	return nil
}

// whyLessTrusted says why clients that accept old may refuse next, or returns "". If roots is nil, they trust what this machine does.
func whyLessTrusted(old, next *acme.Bundle, roots *x509.CertPool) string {
	switch {
	case isSelfSigned(next) && !isSelfSigned(old):
		return "it is self-signed"
	case isTrusted(old, roots) && !isTrusted(next, roots):
		return "its chain is missing or leads to a certificate authority that this node does not trust"
	}
	return ""
}

func isSelfSigned(b *acme.Bundle) bool { return bytes.Equal(b.Leaf.RawIssuer, b.Leaf.RawSubject) }

// isTrusted reports whether the chain of b leads to one of roots.
func isTrusted(b *acme.Bundle, roots *x509.CertPool) bool {
	chain := x509.NewCertPool()
	chain.AppendCertsFromPEM(b.PEM)
	_, err := b.Leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: chain, CurrentTime: time.Now().Add(record.MaxClockSkew)})
	return err == nil
}
