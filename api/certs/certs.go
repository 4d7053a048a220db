// Package certs has the certificates of the HTTP API. All nodes of a cluster make them with one key, which they derive
// from the secret of the cluster, so that there is no authority to run. Clients know the key by its fingerprint, which is
// in their tokens, or have the certificate of the authority in a file.
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"slices"
	"sync"
	"time"
)

// How long a certificate of a node is valid. Browsers take none that are valid for longer than 398 days. It begins early,
// since the clock of a client may be behind.
const (
	validFor   = 300 * 24 * time.Hour
	validSince = 7 * 24 * time.Hour
	renewAt    = 30 * 24 * time.Hour // how long before its end a certificate is replaced
)

// maxNames is how many certificates an Issuer keeps. Each name that clients use for the node has one.
const maxNames = 4096

// ClusterProtocol is the protocol that orch's own client offers in the TLS handshake (ALPN). That client then gets a certificate of the
// cluster, whose fingerprint it knows, even from a node whose operator has given it another certificate.
const ClusterProtocol = "orch"

// Issuer makes the certificates of one cluster. It is safe for concurrent use.
type Issuer struct {
	key  *ecdsa.PrivateKey
	root *x509.Certificate

	mu   sync.Mutex // guards made
	made map[string]*tls.Certificate
}

// NewIssuer returns the Issuer with the key that follows from seed, which has 32 secret bytes. Nodes with the same seed
// and cluster make certificates with the same root.
func NewIssuer(seed []byte, cluster string) (*Issuer, error) {
	return newIssuer(seed, "orch cluster "+cluster, nil)
}

// NewLimitedIssuer is like [NewIssuer] for a root that is valid only for the names in some domains, and for no address. Who trusts it
// need not trust the nodes with other names.
func NewLimitedIssuer(seed []byte, cluster string, domains []string) (*Issuer, error) {
	return newIssuer(seed, "orch domains of cluster "+cluster, domains)
}

func newIssuer(seed []byte, name string, domains []string) (*Issuer, error) {
	key, err := KeyOf(seed)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, fmt.Errorf("cannot create the root certificate: %w", err)
	}
	// The name stays when the cluster gets another key, and browsers refuse a second certificate with the same name and serial number.
	// Clients find the root by its name and key, so a stored root with the serial number 1 works too.
	serial := sha256.Sum256(public)
	root := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:16]), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if len(domains) > 0 {
		root.PermittedDNSDomains, root.PermittedDNSDomainsCritical = domains, true
		root.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		for _, all := range []net.IP{net.IPv4zero.To4(), net.IPv6zero} {
			root.ExcludedIPRanges = append(root.ExcludedIPRanges, &net.IPNet{IP: all, Mask: net.CIDRMask(0, 8*len(all))})
		}
	}
	der, err := x509.CreateCertificate(nil, root, root, key.Public(), key) // without randomness, all nodes make the same
	if err != nil {
		return nil, fmt.Errorf("cannot create the root certificate: %w", err)
	}
	root, err = x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("cannot create the root certificate: %w", err)
	}
	return &Issuer{key: key, root: root, made: map[string]*tls.Certificate{}}, nil
}

// KeyOf returns the key of P-256 for a seed of 32 secret bytes. Almost every seed is a key itself; if not, its hash is tried.
func KeyOf(seed []byte) (key *ecdsa.PrivateKey, err error) {
	for range 8 {
		key, err = ecdsa.ParseRawPrivateKey(elliptic.P256(), seed)
		if err == nil {
			return key, nil
		}
		next := sha256.Sum256(seed)
		seed = next[:]
	}
	return nil, fmt.Errorf("cannot derive the key of the certificates: %w", err)
}

// Root returns the root certificate in PEM, for programs such as curl.
func (i *Issuer) Root() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.root.Raw})
}

// Fingerprint returns the fingerprint of the cluster's key, which clients have in their tokens.
func (i *Issuer) Fingerprint() string { return Fingerprint(i.root) }

// Fingerprint identifies the key of a certificate: 32 hexadecimal digits.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:16])
}

// Certificate returns a certificate for the name with which a client connects or, if it gives none, for the address to which it does.
// Any name will do, since whoever has a certificate of this key is a node of the cluster, wherever it is.
func (i *Issuer) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := hello.ServerName
	if name == "" && hello.Conn != nil {
		name, _, _ = net.SplitHostPort(hello.Conn.LocalAddr().String())
	}
	now := time.Now()
	i.mu.Lock()
	defer i.mu.Unlock()
	if c := i.made[name]; c != nil && now.After(c.Leaf.NotBefore) && now.Before(c.Leaf.NotAfter.Add(-renewAt)) {
		// the clock may have been set back
		return c, nil
	}
	c, err := i.issue(name, now)
	if err != nil {
		return nil, err
	}
	if len(i.made) >= maxNames {
		clear(i.made)
	}
	i.made[name] = c
	return c, nil
}

func (i *Issuer) issue(name string, now time.Time) (*tls.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, err
	}
	leaf := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: "orch node"},
		NotBefore: now.Add(-validSince), NotAfter: now.Add(validFor),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true,
	}
	if ip := net.ParseIP(name); ip != nil {
		leaf.IPAddresses = []net.IP{ip}
	} else {
		leaf.DNSNames = []string{name}
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, i.root, i.key.Public(), i.key)
	if err != nil {
		return nil, fmt.Errorf("cannot create a certificate for %.80q: %w", name, err)
	}
	c := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: i.key}
	c.Leaf, err = x509.ParseCertificate(der)
	return c, err
}

// Server returns the TLS configuration of a server. Clients that offer ClusterProtocol get a certificate from cluster. Others get one
// from own, which has the operator's certificate, or from cluster if own is nil.
func Server(cluster, own func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if own == nil || slices.Contains(hello.SupportedProtos, ClusterProtocol) {
				return cluster(hello)
			}
			return own(hello)
		},
	}
}
