package record

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// SecretPrefix begins the key of every secret in the table.
const SecretPrefix = "s/"

// SecretKey returns the key of a secret in the table.
func SecretKey(name string) string { return SecretPrefix + name }

// Secret is the record of a secret. The core cannot read the values: they are sealed with a key that it does not have. A Secret
// is never changed in place.
//
// The value in the table is this struct as JSON, then a newline, and then the sealed bytes of all values.
type Secret struct {
	UpdatedAt time.Time `json:"updated_at"`
	// Values holds the current value, followed by as many earlier values still in use as fit into the record. Tasks may still be running
	// with those, and a job rolls back to its earlier value if the new one makes its tasks fail.
	Values []SealedValue `json:"values"`
	// Project is the project of the jobs that used the secret last, see [core.Core.NoteSecrets].
	Project string `json:"project,omitempty"`
	// Deployed says that the current value is the copy of a [Deployed]. SetAt is the [Secret.LastSet] of such a secret.
	Deployed bool      `json:"deployed,omitempty"`
	SetAt    time.Time `json:"set_at,omitzero"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the secret was created, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// SecretKind declares the records s/NAME.
var SecretKind = declare(Kind[string, *Secret]{
	Traits: Traits{Prefix: SecretPrefix, Subject: subjectWithNoun("secret"), Created: incarnationOf, Sealed: "this secret"},
	Key:    nameIn[string],
	Decode: DecodeSecret,
	Seal: func(s *Secret, seal Sealer) (*Secret, bool) {
		next, changed := *s, false
		next.Values = slices.Clone(s.Values)
		for i, v := range s.Values {
			if again, ok := seal(s.Name, v); ok {
				again.Length = len(again.Sealed)
				next.Values[i] = again
				changed = true
			}
		}
		return &next, changed
	},
})

func (s *Secret) stamp() *gossip.Stamp { return &s.Stamp }

// SealedValue is an encrypted value of a secret, which only the agents of the cluster can open.
type SealedValue struct {
	Version string `json:"version"` // identifies the value, see [api.Secret]
	Size    int    `json:"size"`    // of the plain value, in bytes
	Length  int    `json:"length"`  // of Sealed, in bytes
	Sealed  []byte `json:"-"`
}

// Value returns the secret's value of that version, or nil if it has none. The secret may be nil.
func (s *Secret) Value(version string) *SealedValue {
	if s == nil || s.Removed {
		return nil
	}
	for i := range s.Values {
		if s.Values[i].Version == version {
			return &s.Values[i]
		}
	}
	return nil
}

// Version returns the version of the secret's current value, or "" if s is nil or removed.
func (s *Secret) Version() string {
	if s == nil || s.Removed {
		return ""
	}
	return s.Values[0].Version
}

// Record encodes the secret for the table.
func (s *Secret) Record(now time.Time) (gossip.Record, error) {
	r, err := Encode(SecretKey(s.Name), s, s.Stamp, s.Removed, now)
	r.Value = append(r.Value, '\n')
	for _, v := range s.Values {
		r.Value = append(r.Value, v.Sealed...)
	}
	return r, err
}

// RecordWith encodes the secret for the table, together with as many of the earlier values as fit into a record.
func (s *Secret) RecordWith(earlier []SealedValue, now time.Time) (*gossip.Record, error) {
	r, err := s.Record(now)
	for _, v := range earlier {
		if s.Value(v.Version) != nil {
			continue // it has just been set again
		}
		extended := *s
		extended.Values = append(slices.Clone(s.Values), v)
		if bigger, err := extended.Record(now); err == nil && len(bigger.Value) <= gossip.MaxValue {
			s, r = &extended, bigger
		}
	}
	return &r, err
}

// DecodeSecret decodes the record of a secret. The value of a removed secret's record need not be readable.
func DecodeSecret(r gossip.Record) (*Secret, error) {
	name := strings.TrimPrefix(r.Key, SecretPrefix)
	if err := api.CheckSecretName(name); err != nil {
		return nil, fmt.Errorf("%.80q is not the key of a secret", r.Key)
	}

	s := &Secret{}
	head, sealed, _ := bytes.Cut(r.Value, []byte("\n"))
	err := wire.Unmarshal(head, s)
	for i := range s.Values {
		v := &s.Values[i]
		if v.Length < 0 || v.Length > len(sealed) {
			err = errors.Join(err, errors.New("a value is truncated"))
			break
		}
		v.Sealed, sealed = sealed[:v.Length:v.Length], sealed[v.Length:]
	}

	if err == nil && len(s.Values) == 0 && !r.Removed {
		err = errors.New("secret has no value")
	}
	if err != nil && !r.Removed {
		return nil, fmt.Errorf("decode %s: %w", r.Key, err)
	}

	s.Name = name
	s.Stamp = r.Stamp
	s.Removed = r.Removed
	s.By = SignerOf(r)
	return s, nil
}
