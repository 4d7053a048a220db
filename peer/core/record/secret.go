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
	// FromDeploy says that the current value is the copy of a [Deployed]. SetAt is the [Secret.LastSet] of such a secret.
	FromDeploy bool      `json:"deployed,omitempty"`
	SetAt      time.Time `json:"set_at,omitzero"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the secret was created, in Unix ms
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see [Sign]
}

// SecretKind declares the records s/NAME.
var SecretKind = declare(Kind[string, *Secret]{
	Prefix:         SecretPrefix,
	Subject:        subjectWithNoun("secret"),
	Created:        incarnationOf,
	SealedPartName: "this secret",
	HasPrecedence:  true,
	ParseKey:       nameIn[string],
	Decode:         DecodeSecret,
	Seal: func(s *Secret, seal Sealer) (*Secret, bool) {
		changed := false
		next := *s
		next.Values = slices.Clone(s.Values)
		for i, v := range s.Values {
			if resealed, ok := seal(s.Name, v); ok {
				resealed.Length = len(resealed.Sealed)
				next.Values[i] = resealed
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

// RecordWithOldValues encodes the secret as a table record. It adds as many of the secret's earlier values as fit, because tasks
// may still use them.
func (s *Secret) RecordWithOldValues(earlier []SealedValue, now time.Time) (*gossip.Record, error) {
	secret := s
	for _, value := range earlier {
		if secret.Value(value.Version) != nil {
			continue // the value has just been set again
		}

		extended := *secret
		extended.Values = append(slices.Clone(secret.Values), value)
		if extended.fitsInRecord(now) {
			secret = &extended
		}
	}

	encoded, err := secret.Record(now)
	return &encoded, err
}

// fitsInRecord reports whether the secret can be encoded within the size limit of a record.
func (s *Secret) fitsInRecord(now time.Time) bool {
	encoded, err := s.Record(now)
	return err == nil && len(encoded.Value) <= gossip.MaxValue
}

// DecodeSecret decodes the record of a secret.
func DecodeSecret(r gossip.Record) (*Secret, error) {
	name := strings.TrimPrefix(r.Key, SecretPrefix)
	if err := api.CheckSecretName(name); err != nil {
		return nil, fmt.Errorf("invalid record key %.80q for a secret", r.Key)
	}

	// The value of a removed secret need not be readable.
	secret := &Secret{}
	err := secret.unmarshal(r.Value)
	if err != nil && !r.Removed {
		return nil, fmt.Errorf("cannot decode record %s: %w", r.Key, err)
	}

	secret.Name = name
	secret.Stamp = r.Stamp
	secret.Removed = r.Removed
	secret.By = SignerOf(r)
	return secret, nil
}

// unmarshal fills in the secret from a line of JSON, followed by the sealed bytes of all its values.
// On an error, the secret keeps what could be read.
func (s *Secret) unmarshal(data []byte) error {
	header, sealed, _ := bytes.Cut(data, []byte("\n"))
	headerErr := wire.Unmarshal(header, s)
	if err := splitSealed(sealed, s.Values); err != nil {
		return errors.Join(headerErr, err)
	}
	if headerErr != nil {
		return headerErr
	}

	if len(s.Values) == 0 {
		return errors.New("secret has no value")
	}
	return nil
}

// splitSealed gives each value its part of the concatenated sealed bytes.
func splitSealed(sealed []byte, values []SealedValue) error {
	rest := sealed
	for i := range values {
		length := values[i].Length
		if length < 0 || length > len(rest) {
			return errors.New("secret value is truncated")
		}
		values[i].Sealed = slices.Clip(rest[:length])
		rest = rest[length:]
	}
	return nil
}
