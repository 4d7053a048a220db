package core

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/reason"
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
	// Project is that of the jobs that used it last, see [Core.NoteSecrets].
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

func (s *Secret) record(now time.Time) (gossip.Record, error) {
	r, err := encode(SecretKey(s.Name), s, s.Stamp, s.Removed, now)
	r.Value = append(r.Value, '\n')
	for _, v := range s.Values {
		r.Value = append(r.Value, v.Sealed...)
	}
	return r, err
}

func decodeSecret(r gossip.Record) (*Secret, error) {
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
	s.Name, s.Stamp, s.Removed, s.By = name, r.Stamp, r.Removed, signerOf(r)
	return s, nil
}

// value returns the value of that version, or nil.
func (s *Secret) value(version string) *SealedValue {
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

func (x *index) applySecret(r gossip.Record) (news bool, err error) {
	s, err := decodeSecret(r)
	if err != nil {
		return false, err
	}
	if old := x.secrets[s.Name]; old != nil && old.Stamp.Compare(s.Stamp) >= 0 {
		return false, nil
	}
	own(x.owned, &x.secrets)[s.Name] = s
	return true, nil
}

// secret returns a secret that is not removed, or nil.
func (x *index) secret(name string) *Secret {
	if s := x.secrets[name]; s != nil && !s.Removed {
		return s
	}
	return nil
}

// SetSecret returns the record that gives a secret a value, or nil if it has that already.
func (e *Editor) SetSecret(name string, v SealedValue, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	old := e.Index.secrets[name]
	if old.Version() == v.Version {
		return nil, nil
	}
	v.Length = len(v.Sealed)
	next := &Secret{Name: name, UpdatedAt: now.UTC(), Values: []SealedValue{v}}
	if old != nil && !old.Removed {
		next.Project, next.Stamp = old.Project, e.Writer.Next(old.Stamp)
		return next.with(e.Index.inUse(old), now)
	}
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	if count := len(e.Index.secretNames()); count >= api.MaxSecrets {
		return nil, api.Errorf(api.TableFull, "there are %d secrets already (at most %d)", count, api.MaxSecrets).
			WithHint(reason.TryFewSecrets)
	}
	next.Stamp = e.Writer.First(uint64(now.UnixMilli()))
	if old != nil {
		next.Stamp.Major = max(next.Stamp.Major, old.Stamp.Major+1)
	}
	r, err := next.record(now)
	return &r, err
}

// SealedValues returns the values of a secret. The slice must not be changed.
func (c *Core) SealedValues(name string) []SealedValue {
	if s := c.index.secret(name); s != nil {
		return s.Values
	}
	return nil
}

// SealAgain returns the record in which the values of a secret are sealed with another key, or nil if no value needs
// that. Seal returns such a value, or false if the given one can stay.
func (e *Editor) SealAgain(name string, seal func(SealedValue) (SealedValue, bool), now time.Time) (*gossip.Record, error) {
	old := e.Index.secret(name)
	if old == nil {
		return nil, nil
	}
	next, changed := *old, false
	next.Values = slices.Clone(old.Values)
	for i, v := range next.Values {
		if again, ok := seal(v); ok {
			again.Length = len(again.Sealed)
			next.Values[i], changed = again, true
		}
	}
	if !changed {
		return nil, nil
	}
	next.Stamp = e.Writer.Next(old.Stamp)
	r, err := next.record(now)
	return &r, err
}

// with returns the record of s with as many of the earlier values as fit.
func (s *Secret) with(earlier []SealedValue, now time.Time) (*gossip.Record, error) {
	r, err := s.record(now)
	for _, v := range earlier {
		if s.value(v.Version) != nil {
			continue // it has just been set again
		}
		more := *s
		more.Values = append(slices.Clone(s.Values), v)
		if bigger, err := more.record(now); err == nil && len(bigger.Value) <= gossip.MaxValue {
			s, r = &more, bigger
		}
	}
	return &r, err
}

// inUse returns the values of a secret that some job uses.
func (x *index) inUse(s *Secret) []SealedValue {
	used := map[string]bool{}
	for _, j := range x.sortedJobs() {
		for _, f := range j.Spec.Secrets {
			used[f.Version] = used[f.Version] || f.Secret == s.Name
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Values), func(v SealedValue) bool { return !used[v.Version] })
}

// RemoveSecret returns the record that removes a secret. It has no value any more.
func (e *Editor) RemoveSecret(name string, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if len(e.Index.unread) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read all jobs, and one of them may use secret %s", e.Name, name).
			WithHint("ask a node of the latest release, or upgrade this one")
	}
	old := e.Index.secret(name)
	if old == nil {
		return nil, secretNotFound(name)
	}
	if by := e.Index.jobsWithSecret(name); len(by) > 0 {
		return nil, api.Errorf(api.SecretInUse, "secret %s is used by %s", name, strings.Join(by, ", ")).
			WithHint(reason.TryOtherSecret)
	}
	gone := &Secret{Name: name, UpdatedAt: now.UTC(), Removed: true, Stamp: e.Writer.Last(old.Stamp)}
	r, err := gone.record(now)
	return &r, err
}

// ShowSecrets lists the secrets or, with a name, that one, as users see them.
func (w *World) ShowSecrets(name string) ([]api.Secret, error) {
	out := []api.Secret{}
	for _, named := range w.index.secretNames() {
		if name != "" && named != name {
			continue
		}
		s := w.index.secrets[named]
		out = append(out, api.Secret{
			Name: named, Version: s.Version(), Size: s.Values[0].Size, CreatedAt: time.UnixMilli(int64(s.Stamp.Major)).UTC(), UpdatedAt: s.UpdatedAt,
			Jobs: append([]string{}, w.index.jobsWithSecret(named)...),
		})
	}
	if name != "" && len(out) == 0 {
		return nil, secretNotFound(name)
	}
	return out, nil
}

// secretNames lists the secrets that are not removed.
func (x *index) secretNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(x.secrets)), func(name string) bool { return x.secrets[name].Removed })
}

// jobsWithSecret lists the jobs that use a secret, by name.
func (x *index) jobsWithSecret(name string) (out []string) {
	for _, j := range x.sortedJobs() {
		if j.Spec.UsesSecret(name) {
			out = append(out, j.Spec.Name)
		}
	}
	return out
}

func secretNotFound(name string) error {
	return api.Errorf(api.SecretNotFound, "no secret is named %.80q", name).WithHint(reason.TrySecrets)
}
