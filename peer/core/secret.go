package core

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func (x *index) applySecret(r gossip.Record) (news bool, err error) {
	s, err := record.DecodeSecret(r)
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
func (x *index) secret(name string) *record.Secret {
	if s := x.secrets[name]; s != nil && !s.Removed {
		return s
	}
	return nil
}

// SetSecret returns the record that gives a secret a value, or nil if it has that already.
func (e *Editor) SetSecret(name string, v record.SealedValue, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	old := e.Index.secrets[name]
	if old.Version() == v.Version {
		return nil, nil
	}
	v.Length = len(v.Sealed)
	next := &record.Secret{Name: name, UpdatedAt: now.UTC(), Values: []record.SealedValue{v}}
	if old != nil && !old.Removed {
		next.Project, next.Stamp = old.Project, e.Writer.Next(old.Stamp)
		return next.With(e.Index.inUse(old), now)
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
	r, err := next.Record(now)
	return &r, err
}

// SealedValues returns the values of a secret. The slice must not be changed.
func (c *Core) SealedValues(name string) []record.SealedValue {
	if s := c.index.secret(name); s != nil {
		return s.Values
	}
	return nil
}

// SealAgain returns the record in which the values of a secret are sealed with another key, or nil if no value needs
// that. Seal returns such a value, or false if the given one can stay.
func (e *Editor) SealAgain(name string, seal func(record.SealedValue) (record.SealedValue, bool), now time.Time) (*gossip.Record, error) {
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
	r, err := next.Record(now)
	return &r, err
}

// inUse returns the values of a secret that some job uses.
func (x *index) inUse(s *record.Secret) []record.SealedValue {
	used := map[string]bool{}
	for _, j := range x.sortedJobs() {
		for _, f := range j.Spec.Secrets {
			used[f.Version] = used[f.Version] || f.Secret == s.Name
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Values), func(v record.SealedValue) bool { return !used[v.Version] })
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
	gone := &record.Secret{Name: name, UpdatedAt: now.UTC(), Removed: true, Stamp: e.Writer.Last(old.Stamp)}
	r, err := gone.Record(now)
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
