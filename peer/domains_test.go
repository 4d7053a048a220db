package peer_test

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
	inClusterOf(t, "docker", 1, eightCPUs, func(t *testing.T, c *cluster) {
		const year = 365 * 24 * time.Hour
		n := c.nodes[0]
		set := func(cert, key string) (any, error) {
			return nil, n.agent.SetSecret(t.Context(), "own", []byte(cert+key))
		}
		c.did(set("no certificate", ""))
		job := container("shop", "shop", 0) // without tasks, no node opens a port
		job.Domains = []api.Domain{{Name: "shop.example.org", Cert: "own"}}
		c.submit(n, job)
		c.did(set("nothing is lost by this", ""))

		cert, key := ownCertificate(t, "shop.example.org", year)
		_, otherKey := ownCertificate(t, "shop.example.org", year)
		c.did(set(cert, key))
		c.refused(api.Invalid, "keeps its value", "does not match")(set(cert, otherKey))
		c.refused(api.Invalid, "its key")(set(cert, ""))
		c.refused(api.Invalid, "blog.example.org")(set(ownCertificate(t, "blog.example.org", year)))
		c.refused(api.Invalid, "has expired")(set(ownCertificate(t, "shop.example.org", -time.Hour)))
		c.did(set(ownCertificate(t, "*.example.org", year)))

		job.Domains = []api.Domain{{Name: "shop.example.org", Cert: "next"}}
		c.refused(api.SecretNotFound)(n.agent.Put(t.Context(), job, api.WriteOptions{}))
		testkit.Must(t, n.agent.SetSecret(t.Context(), "next", []byte(cert)))
		c.refused(api.Invalid, "keeps its certificate")(n.agent.Put(t.Context(), job, api.WriteOptions{}))
		testkit.Must(t, n.agent.SetSecret(t.Context(), "next", []byte(cert+key)))
		c.did(n.agent.Put(t.Context(), job, api.WriteOptions{}))
	})
}
