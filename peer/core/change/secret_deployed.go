package change

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// SendValue returns the records that store a secret value sent by a project's deploy. The secret is created if it does not exist. No new
// value record is needed if a job already uses this value.
func (e *Editor) SendValue(project, name string, v record.SealedValue, now time.Time) (recs []gossip.Record, err error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if node := e.memberLackingFormat(api.FormatFive, now); node != "" {
		return nil, api.Errorf(api.NewerRelease, "node %s runs an older version of orch", node).WithHint(reason.TryUpgrade, node)
	}

	v.Length = len(v.Sealed)
	key := record.DeployedKey{Project: project, Secret: name, Version: v.Version}
	writes := e.adoptValues(key, now.Add(-time.Millisecond))

	// An unused value may be about to be garbage collected. Writing a new incarnation wins over that removal.
	if e.Index.ValueInForce(key) == nil || len(e.Index.JobsWithValue(key)) == 0 {
		writes = append(writes, e.newValue(key, v, now))
	}

	if e.Index.Secret(name) == nil {
		s, err := e.newSecret(name, v, now)
		if err != nil {
			return nil, err
		}
		s.Deployed = true
		writes = append(writes, s)
	}

	return encodeAll(writes, now)
}

// adoptValues preserves the secret values that a project's jobs use, before a deploy replaces them, because a rollback will need them. It
// returns a deployed-value record for each such value that is so far stored only in the secret itself.
func (e *Editor) adoptValues(sentKey record.DeployedKey, createdAt time.Time) (out []record.Value) {
	s := e.Index.Secret(sentKey.Secret)
	if s == nil {
		return nil
	}

	for _, v := range s.Values {
		key := record.DeployedKey{Project: sentKey.Project, Secret: s.Name, Version: v.Version}
		keepsValue := func(j *record.Job) bool { return v.Version == s.Version() || j.Rollback != nil }
		if key != sentKey && e.Index.ValueInForce(key) == nil && slices.ContainsFunc(e.Index.JobsWithValue(key), keepsValue) {
			out = append(out, e.newValue(key, v, createdAt))
		}
	}
	return out
}

// newValue returns a deployed-value record that supersedes any earlier record with the same key, including a tombstone.
func (e *Editor) newValue(key record.DeployedKey, v record.SealedValue, createdAt time.Time) *record.Deployed {
	return &record.Deployed{
		Key: key, Value: v, After: e.Index.Secret(key.Secret).LastSet(),
		Stamp: e.Writer.First(record.NextIncarnation(createdAt.UnixMilli(), e.Index.Deployed[key])),
	}
}

// RemoveValues returns tombstones for all deployed values of the named secret. They are written together with the secret's tombstone.
func (e *Editor) RemoveValues(name string, now time.Time) ([]gossip.Record, error) {
	var tombstones []record.Value
	for _, d := range e.Index.DeployedValues(name) {
		tombstones = append(tombstones, d.Tombstone(e.Writer))
	}
	return encodeAll(tombstones, now)
}

func encodeAll(values []record.Value, now time.Time) (recs []gossip.Record, err error) {
	for _, v := range values {
		r, err := v.Record(now)
		if err != nil {
			return nil, err
		}
		recs = append(recs, r)
	}
	return recs, nil
}

// keepsOtherValue reports whether some job is pinned to a deployed value that differs from the secret's current value.
func (e *Editor) keepsOtherValue(s *record.Secret) bool {
	return slices.ContainsFunc(e.Index.DeployedValues(s.Name), func(d *record.Deployed) bool {
		return d.Key.Version != s.Version() && !s.Overrides(d) && len(e.Index.JobsWithValue(d.Key)) > 0
	})
}

// resolveSecrets sets the version that tasks should use for each secret file of the spec. A dry run keeps the placeholder version of
// values that have not been sent yet.
func (e *Editor) resolveSecrets(ch Change, spec *api.Job) {
	requested := spec.Secrets
	spec.Secrets = e.Index.CurrentSecrets(spec)
	for i, f := range requested {
		if ch.Dry && f.Version == api.UnsentVersion {
			spec.Secrets[i] = f
		}
	}
}

// mayChooseValues returns a Forbidden error if the new spec starts using a deployed value of a secret that the token may not set. The
// value would later reach every other job that uses the secret.
func (e *Editor) mayChooseValues(cluster *rights.Cluster, token api.Token, next *api.Job) error {
	for _, f := range next.Secrets {
		key := record.DeployedKeyOf(next, f)
		alreadyUsed := slices.Contains(e.Index.JobsWithValue(key), e.Index.Jobs[next.Name])
		if alreadyUsed || e.Index.DeployedValue(key) == nil || f.Version == e.Index.Secret(f.Secret).Version() {
			continue
		}
		if err := cluster.MaySetSecret(token, f.Secret); err != nil {
			return err
		}
	}
	return nil
}
