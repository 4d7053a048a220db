package identity

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// JoinPrefix begins a join token, and rotatedPrefix does so once the cluster's secret has been rotated.
const (
	JoinPrefix    = "orch-join-1-"
	rotatedPrefix = "orch-join-2-"
)

// Secret is what all nodes of a cluster share. All keys come from Key.
type Secret struct {
	Key     [32]byte
	Cluster [5]byte // the cluster's ID once the secret has been rotated; before, it is zero and the ID is derived from Key
}

// Secret reads the cluster's secret; ok is false while the directory belongs to no cluster.
func (d *Dir) Secret() (s Secret, ok bool, err error) {
	return ReadSecret(d.Path)
}

// NewSecret makes the secret of a new cluster.
func NewSecret() Secret {
	var s Secret
	_, _ = rand.Read(s.Key[:]) // never fails
	return s
}

// Next returns a new random secret with the same cluster ID, for a rotation.
func (s Secret) Next() Secret {
	next := NewSecret()
	next.Cluster = [5]byte(s.cluster())
	return next
}

// ParseToken reads a join token. A check sum tells whether it is mistyped.
func ParseToken(token string) (Secret, error) {
	var s Secret
	text, ok := strings.CutPrefix(token, JoinPrefix)
	size := len(s.Key)
	if !ok {
		text, ok = strings.CutPrefix(token, rotatedPrefix)
		size += len(s.Cluster)
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	missing := base64.RawURLEncoding.EncodedLen(size+4) - len(text)
	switch {
	case !ok:
		return s, errors.New("invalid join token (expected the prefix " + JoinPrefix + " or " + rotatedPrefix +
			"; to print the token, run on a node of the cluster: orch token)")
	case missing > 0:
		return s, fmt.Errorf("the join token is incomplete (%d of %d characters); copy it again", len(token), len(token)+missing)
	case err != nil || len(b) != size+4:
		return s, errors.New("the join token is mistyped (wrong length or invalid characters)")
	}
	_, err = base64.RawURLEncoding.Strict().DecodeString(text) // the last character may have bits that the check sum does not cover
	if sum := sha256.Sum256(b[:size]); err != nil || string(sum[:4]) != string(b[size:]) {
		return s, errors.New("the join token is mistyped (wrong checksum)")
	}
	copy(s.Cluster[:], b[copy(s.Key[:], b):size])
	if size > len(s.Key) && s.Cluster == [5]byte{} {
		return Secret{}, errors.New("the join token is mistyped (no cluster id)")
	}
	return s, nil
}

// Token returns the join token, which lets a machine into the cluster.
func (s Secret) Token() string {
	prefix, b := JoinPrefix, s.Key[:]
	if s.Cluster != [5]byte{} {
		prefix, b = rotatedPrefix, append(b, s.Cluster[:]...)
	}
	sum := sha256.Sum256(b)
	return prefix + base64.RawURLEncoding.EncodeToString(append(b, sum[:4]...))
}

// derive returns a key of n bytes for one purpose. The secret cannot be computed from it.
func (s Secret) derive(purpose string, n int) []byte {
	key, err := hkdf.Key(sha256.New, s.Key[:], nil, "orch "+purpose, n)
	if err != nil {
		panic(fmt.Sprintf("cannot derive the %s key: %v", purpose, err)) // only for absurd n
	}
	return key
}

// ID returns a name of this secret, which changes with a rotation and reveals nothing.
func (s Secret) ID() string { return hex.EncodeToString(s.derive("secret id", 8)) }

// GossipKey returns the key that encrypts Serf's traffic.
func (s Secret) GossipKey() []byte { return s.derive("gossip", 32) }

// NetworkKey returns the key of the libp2p private network.
func (s Secret) NetworkKey() []byte { return s.derive("network", 32) }

// APIToken returns the bearer token of requests that do not come over loopback.
func (s Secret) APIToken() string { return "orch-api-1-" + hex.EncodeToString(s.derive("api", 24)) }

// Issuer makes the certificates with which the HTTP API answers TLS.
func (s Secret) Issuer() (*certs.Issuer, error) {
	return certs.NewIssuer(s.derive("api certificate", 32), s.ClusterID())
}

// AccountKey returns the key of the cluster's account with an ACME authority.
func (s Secret) AccountKey() (*ecdsa.PrivateKey, error) {
	return certs.KeyOf(s.derive("acme account", 32))
}

// DomainIssuer makes the certificates of private names. It is not the one of the API, which could sign any name.
func (s Secret) DomainIssuer() (*certs.Issuer, error) {
	return certs.NewLimitedIssuer(s.derive("domain certificate", 32), s.ClusterID(), api.PrivateDomains())
}

// ClusterID returns the name of the cluster, which is not secret. It stays when the cluster gets another secret.
func (s Secret) ClusterID() string {
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(s.cluster()))
}

func (s Secret) cluster() []byte {
	if s.Cluster != [5]byte{} {
		return s.Cluster[:]
	}
	return s.derive("cluster id", len(s.Cluster))
}

// DiscoveryKey returns the key with which machines find the cluster on their network.
func (s Secret) DiscoveryKey() []byte { return s.derive("discovery", 32) }

// SecretsKey returns the key that seals the secrets of users in the table.
func (s Secret) SecretsKey() []byte { return s.derive("secrets", 32) }

// Seal encrypts the value of a user's secret for the table. The result's Version is a keyed hash of name and
// value: equal values have equal versions, but nobody can guess a value from its version without the cluster's
// secret.
func (s Secret) Seal(name string, value []byte) record.SealedValue {
	sum := hmac.New(sha256.New, s.derive("secret versions", 32))
	fmt.Fprintf(sum, "%d %s ", len(name), name)
	sum.Write(value)
	return record.SealedValue{
		Version: hex.EncodeToString(sum.Sum(nil)[:8]), Size: len(value), Sealed: s.box().Seal(nil, nil, value, []byte(name)),
	}
}

// Open decrypts what Seal has encrypted under that name.
func (s Secret) Open(name string, v record.SealedValue) ([]byte, error) {
	value, err := s.box().Open(nil, nil, v.Sealed, []byte(name))
	if err != nil {
		return nil, fmt.Errorf("secret %s cannot be read: set it again with orch secret set", name)
	}
	return value, nil
}

func (s Secret) box() cipher.AEAD {
	block, err := aes.NewCipher(s.SecretsKey())
	if err == nil {
		var box cipher.AEAD
		box, err = cipher.NewGCMWithRandomNonce(block)
		if err == nil {
			return box
		}
	}
	panic(fmt.Sprintf("cannot create a cipher: %v", err)) // only for a key of another length
}
