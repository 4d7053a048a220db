package certifier

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/authority"
)

// ownOf returns what the secret of a site has.
func (c *Certifier) ownOf(w *world.World, s domains.Site) domains.Own {
	b, err := c.bundleOf(w, s)
	return describeOwn(s.Name, b, err)
}

// describeOwn says what b is worth for the named site. Err is why there is no b.
func describeOwn(site string, b *authority.Bundle, err error) domains.Own {
	if errors.Is(err, errMissing) {
		return domains.Own{Fault: err.Error()}
	}
	if err != nil {
		return domains.Own{Fault: "it needs the certificate, after it its chain, and its key without a password, in PEM: " + err.Error()}
	}
	own := domains.Own{NotBefore: b.Leaf.NotBefore, NotAfter: b.Leaf.NotAfter, Issuer: issuerOf(b.Leaf)}
	if b.Leaf.VerifyHostname(strings.Replace(site, "*", "any-label-at-all", 1)) != nil {
		own.Fault = fmt.Sprintf("it is for %.200q", strings.Join(b.Leaf.DNSNames, " "))
	}
	return own
}

// whyUnusable says why clients would not accept own now, or returns "".
func whyUnusable(own domains.Own, now time.Time) string {
	if own.Fault == "" && !now.Before(own.NotAfter) {
		return "it has expired at " + own.NotAfter.UTC().Format(time.RFC3339)
	}
	return own.Fault
}

// CheckSecret returns an Invalid error if a site has a good certificate in the named secret, and would have none with that value. Nobody
// can read a secret back, so the good one would be lost.
func (c *Certifier) CheckSecret(w *world.World, name string, value []byte) error {
	for _, s := range domains.Sites(w) {
		if s.Secret != name || whyUnusable(c.ownOf(w, s), w.Now) != "" {
			continue
		}
		b, err := authority.ParseBundle(plainText(value))
		if why := whyUnusable(describeOwn(s.Name, b, err), w.Now); why != "" {
			return api.Errorf(api.Invalid, "secret %s keeps its value, since the new one is no certificate for the domain %s: %s", name, s.Name, why).
				WithHint("store one that fits, or first take the option cert from that domain of %s", s.Routes[0].Job)
		}
	}
	return nil
}
