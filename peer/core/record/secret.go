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

// Secret is a secret as the table has it. The core cannot read the values: they are sealed with a key
// that it does not have. A Secret is never changed in place.
//
// The record is this as JSON, then a newline, and then the sealed bytes of all values.
type Secret struct {
	UpdatedAt time.Time `json:"updated_at"`
	// Values has the present value and then, if they fit into a record, earlier ones that jobs used when
	// it was set. Tasks may still run with these, and a job goes back to its earlier value if the new one
	// makes its tasks fail.
	Values []SealedValue `json:"values"`
	// Project is that of the jobs that used it last, see [core.Core.NoteSecrets].
	Project string `json:"project,omitempty"`

	Name    string       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // as with jobs
	Removed bool         `json:"-"`
	By      string       `json:"-"` // as with members
}

// SealedValue is a value of a secret that only the agents of the cluster can open.
type SealedValue struct {
	Version string `json:"version"` // see api.Secret
	Size    int    `json:"size"`    // of the value, in bytes
	Length  int    `json:"length"`  // of Sealed, in bytes
	Sealed  []byte `json:"-"`
}

func (s *Secret) Record(now time.Time) (gossip.Record, error) {
	r, err := Encode(SecretKey(s.Name), s, s.Stamp, s.Removed, now)
	r.Value = append(r.Value, '\n')
	for _, v := range s.Values {
		r.Value = append(r.Value, v.Sealed...)
	}
	return r, err
}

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
			err = errors.Join(err, errors.New("a value is cut off"))
			break
		}
		v.Sealed, sealed = sealed[:v.Length:v.Length], sealed[v.Length:]
	}
	if err == nil && len(s.Values) == 0 && !r.Removed {
		err = errors.New("it has no value")
	}
	if err != nil && !r.Removed {
		return nil, fmt.Errorf("decode %s: %w", r.Key, err)
	}
	s.Name, s.Stamp, s.Removed, s.By = name, r.Stamp, r.Removed, SignerOf(r)
	return s, nil
}

// Value returns the value of that version, or nil.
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

// Version returns the version of the present value, or "" if there is no such secret.
func (s *Secret) Version() string {
	if s == nil || s.Removed {
		return ""
	}
	return s.Values[0].Version
}

// With returns the record of s with as many of the earlier values as fit.
func (s *Secret) With(earlier []SealedValue, now time.Time) (*gossip.Record, error) {
	r, err := s.Record(now)
	for _, v := range earlier {
		if s.Value(v.Version) != nil {
			continue // it has just been set again
		}
		more := *s
		more.Values = append(slices.Clone(s.Values), v)
		if bigger, err := more.Record(now); err == nil && len(bigger.Value) <= gossip.MaxValue {
			s, r = &more, bigger
		}
	}
	return &r, err
}
