package change

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// userVersionSkip is the number of versions that a user's write skips when a secret has deployed values. The lead makes the write win over
// any values that nodes publish on the other side of a partition.
const userVersionSkip = 1 << 20

// SetSecret returns the record that creates a secret or sets its value, overriding all values from earlier deploys. It returns nil if the
// secret and the jobs that use it already have this value.
func (e *Editor) SetSecret(name string, v record.SealedValue, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}

	v.Length = len(v.Sealed)
	old := e.Index.Secret(name)
	if old == nil {
		first, err := e.newSecret(name, v, now)
		if err != nil {
			return nil, err
		}
		return first.RecordWith(nil, now)
	}
	if old.Version() == v.Version && !e.keepsOtherValue(old) {
		return nil, nil
	}

	next := &record.Secret{
		Name: name, Project: old.Project, UpdatedAt: now.UTC(), Values: []record.SealedValue{v}, Stamp: e.Writer.Next(old.Stamp),
	}

	// The write must be dated after every value that it overrides, even if this node's clock is behind.
	earlier := []time.Time{old.LastSet()}
	deployed := e.Index.DeployedValues(name)
	for _, d := range deployed {
		earlier = append(earlier, d.After)
	}
	if last := slices.MaxFunc(earlier, time.Time.Compare); !next.UpdatedAt.After(last) {
		next.UpdatedAt = last.Add(time.Nanosecond)
	}

	if len(deployed) > 0 {
		next.Stamp.Minor += userVersionSkip
	}
	return next.RecordWith(e.Index.ValuesInUse(old), now)
}

// newSecret returns the first version of a secret that does not exist, or an error if this node may not create it.
func (e *Editor) newSecret(name string, v record.SealedValue, now time.Time) (*record.Secret, error) {
	if err := e.mayCreate(); err != nil {
		return nil, err
	}
	if count := len(e.Index.SecretNames()); count >= api.MaxSecrets {
		return nil, api.Errorf(api.TableFull, "too many secrets: %d exist (limit %d)", count, api.MaxSecrets).
			WithHint(reason.TryRemoveSecrets)
	}
	stamp := e.Writer.First(record.NextIncarnation(now.UnixMilli(), e.Index.Secrets[name]))
	return &record.Secret{Name: name, UpdatedAt: now.UTC(), Values: []record.SealedValue{v}, Stamp: stamp}, nil
}

// RemoveSecret returns the tombstone of a secret, which contains no value. It fails if a job uses the secret, or if any job record is
// unreadable and so might use it.
func (e *Editor) RemoveSecret(name string, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}

	if len(e.Index.Unreadable) > 0 {
		return nil, api.Errorf(api.NewerRelease, "node %s cannot read some jobs, so secret %s may still be in use", e.Name, name).
			WithHint("upgrade this node, or connect to a node with the latest version of orch")
	}

	old := e.Index.Secret(name)
	if old == nil {
		return nil, status.SecretNotFound(name)
	}
	if jobs := e.Index.JobsWithSecret(name); len(jobs) > 0 {
		return nil, api.Errorf(api.SecretInUse, "secret %s is used by %s", name, strings.Join(jobs, ", ")).
			WithHint(reason.TryOtherSecret)
	}

	tombstone := &record.Secret{Name: name, UpdatedAt: now.UTC(), Removed: true, Stamp: e.Writer.Removal(old.Stamp)}
	r, err := tombstone.Record(now)
	return &r, err
}
