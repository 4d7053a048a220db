package certs_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"

	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/testkit"
)

func rootOf(t *testing.T, i *certs.Issuer) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(i.Root())
	root, err := x509.ParseCertificate(block.Bytes)
	testkit.Must(t, err)
	return root
}

func TestAnotherKeyHasAnotherSerial(t *testing.T) {
	if before, after := rootOf(t, issuer(t, 1)), rootOf(t, issuer(t, 2)); before.SerialNumber.Cmp(after.SerialNumber) == 0 {
		t.Errorf("both roots have the serial number %s, want two", before.SerialNumber)
	}
}

// The root of earlier releases differs only in its serial number, which is 1. Clients with either root trust the nodes.
func TestRootOfEarlierReleasesWorks(t *testing.T) {
	i := issuer(t, 1)
	node, err := i.Certificate(&tls.ClientHelloInfo{ServerName: "n1"})
	testkit.Must(t, err)
	earlier := rootOf(t, i)
	earlier.SerialNumber = big.NewInt(1)
	der, err := x509.CreateCertificate(nil, earlier, earlier, earlier.PublicKey, node.PrivateKey)
	testkit.Must(t, err)
	earlier, err = x509.ParseCertificate(der)
	testkit.Must(t, err)
	for _, root := range []*x509.Certificate{earlier, rootOf(t, i)} {
		roots := x509.NewCertPool()
		roots.AddCert(root)
		if _, err := node.Leaf.Verify(x509.VerifyOptions{DNSName: "n1", Roots: roots}); err != nil ||
			certs.Fingerprint(root) != i.Fingerprint() {
			t.Errorf("the root with the serial number %s: %v, fingerprint %s, want %s",
				root.SerialNumber, err, certs.Fingerprint(root), i.Fingerprint())
		}
	}
}
