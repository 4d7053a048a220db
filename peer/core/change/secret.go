package change

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// SetSecret returns the record that creates a secret with the value v or gives it that value, or nil if it has that already.
func (e *Editor) SetSecret(name string, v record.SealedValue, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	old := e.Index.Secrets[name]
	if old.Version() == v.Version {
		return nil, nil
	}
	v.Length = len(v.Sealed)
	next := &record.Secret{Name: name, UpdatedAt: now.UTC(), Values: []record.SealedValue{v}}
	if old != nil && !old.Removed {
		next.Project, next.Stamp = old.Project, e.Writer.Next(old.Stamp)
		return next.RecordWith(e.Index.ValuesInUse(old), now)
	}
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	if count := len(e.Index.SecretNames()); count >= api.MaxSecrets {
		return nil, api.Errorf(api.TableFull, "there are %d secrets already (at most %d)", count, api.MaxSecrets).
			WithHint(reason.TryFewSecrets)
	}
	next.Stamp = e.Writer.First(record.NextIncarnation(now.UnixMilli(), old))
	r, err := next.Record(now)
	return &r, err
}

// RemoveSecret returns the tombstone of a secret, which has no value. It fails if a job uses the secret, or might since its
// record cannot be read.
func (e *Editor) RemoveSecret(name string, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if len(e.Index.Unreadable) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read all jobs, and one of them may use secret %s", e.Name, name).
			WithHint("ask a node of the latest release, or upgrade this one")
	}
	old := e.Index.Secret(name)
	if old == nil {
		return nil, status.SecretNotFound(name)
	}
	if by := e.Index.JobsWithSecret(name); len(by) > 0 {
		return nil, api.Errorf(api.SecretInUse, "secret %s is used by %s", name, strings.Join(by, ", ")).
			WithHint(reason.TryOtherSecret)
	}
	gone := &record.Secret{Name: name, UpdatedAt: now.UTC(), Removed: true, Stamp: e.Writer.Removal(old.Stamp)}
	r, err := gone.Record(now)
	return &r, err
}
