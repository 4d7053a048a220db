package network_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// ownCertificate returns a certificate for a name that ends after that time, and its key, in PEM.
func ownCertificate(t *testing.T, name string, left time.Duration) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testkit.Must(t, err)
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(left)}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	testkit.Must(t, err)
	keyDER, err := x509.MarshalECPrivateKey(private)
	testkit.Must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})),
		string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}))
}

func TestClusterKeepsAGoodCertificate(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		const year = 365 * 24 * time.Hour
		n := c.Nodes[0]
		set := func(cert, key string) (any, error) {
			return n.Agent.SetSecret(t.Context(), "own", []byte(cert+key), api.SecretOptions{CreateOnly: true}) // as a renewal script does
		}
		c.Did(set("no certificate", ""))
		job := peertest.Container("shop", "shop", 0) // without tasks, no node opens a port
		job.Domains = []api.Domain{{Name: "shop.example.org", Cert: "own"}}
		c.Submit(n, job)
		c.Did(set("nothing is lost by this", ""))

		cert, key := ownCertificate(t, "shop.example.org", year)
		_, otherKey := ownCertificate(t, "shop.example.org", year)
		c.Did(set(cert, key))
		c.Refused(api.Invalid, "secret own was not changed", "does not match")(set(cert, otherKey))
		c.Refused(api.Invalid, "an unencrypted key")(set(cert, ""))
		c.Refused(api.Invalid, "blog.example.org")(set(ownCertificate(t, "blog.example.org", year)))
		c.Refused(api.Invalid, "the certificate expired")(set(ownCertificate(t, "shop.example.org", -time.Hour)))
		c.Did(set(ownCertificate(t, "*.example.org", year)))

		job.Domains = []api.Domain{{Name: "shop.example.org", Cert: "next"}}
		c.Refused(api.SecretNotFound)(n.Agent.Put(t.Context(), job, api.WriteOptions{}))
		c.Did(n.Agent.SetSecret(t.Context(), "next", []byte(cert), api.SecretOptions{}))
		c.Refused(api.Invalid, "certificate of domain shop.example.org was not changed")(n.Agent.Put(t.Context(), job, api.WriteOptions{}))
		c.Did(n.Agent.SetSecret(t.Context(), "next", []byte(cert+key), api.SecretOptions{}))
		c.Did(n.Agent.Put(t.Context(), job, api.WriteOptions{}))
	})
}
