package certs_test

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// A certificate that was made while the clock was far ahead is not used once that is set right.
func TestCertificateAfterTheClockWasSetBack(t *testing.T) {
	i := issuer(t, 1)
	for _, ahead := range []time.Duration{365 * 24 * time.Hour, 0} {
		testkit.InVirtualTime(t, func(t *testing.T) { // each begins at the same time
			time.Sleep(ahead)
			c, err := i.Certificate(&tls.ClientHelloInfo{ServerName: "node"})
			testkit.Must(t, err)
			if now := time.Now(); now.Before(c.Leaf.NotBefore) {
				t.Errorf("at %v the certificate is valid only from %v", now, c.Leaf.NotBefore)
			}
		})
	}
}
