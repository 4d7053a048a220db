package certifier

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/acme"
)

// signed returns a certificate with its chain, which parent has signed. Without a parent it is self-signed.
func signed(t *testing.T, name string, parent *acme.Bundle) *acme.Bundle {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	testkit.Must(t, err)
	b := &acme.Bundle{}
	b.PrivateKey = key
	b.Leaf = &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	if parent == nil {
		parent = b
	}
	der, err := x509.CreateCertificate(rand.Reader, b.Leaf, parent.Leaf, public, parent.PrivateKey)
	testkit.Must(t, err)
	b.Leaf, err = x509.ParseCertificate(der)
	testkit.Must(t, err)
	b.PEM = append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), parent.PEM...)
	return b
}

func TestWhyLessTrusted(t *testing.T) {
	root := signed(t, "root", nil)
	roots := x509.NewCertPool()
	roots.AddCert(root.Leaf)
	public := signed(t, "shop", signed(t, "intermediate", root))
	private := signed(t, "shop", signed(t, "other root", nil))
	selfSigned := signed(t, "shop", nil)
	for name, tt := range map[string]struct {
		old, next *acme.Bundle
		want      string
	}{
		"renewed":           {public, public, ""},
		"without its chain": {public, &acme.Bundle{Certificate: public.Certificate}, "its chain is missing"},
		"private":           {public, private, "this node does not trust"},
		"private again":     {private, private, ""},
		"self-signed":       {private, selfSigned, "self-signed"},
		"self-signed again": {selfSigned, selfSigned, ""},
	} {
		if got := whyLessTrusted(tt.old, tt.next, roots); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
