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

// SendValue returns the records that store v as a value which a project deploys for the named secret. They create the secret if there is
// none. There are no records if a job has that value already.
func (e *Editor) SendValue(project, name string, v record.SealedValue, now time.Time) (recs []gossip.Record, err error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if node := e.memberWithout(api.FormatFive, now); node != "" {
		return nil, api.Errorf(api.NewerRelease, "node %s runs an older version of orch", node).WithHint(reason.TryUpgrade, node)
	}

	v.Length = len(v.Sealed)
	key := record.DeployedKey{Project: project, Secret: name, Version: v.Version}
	writes := e.adoptValues(key, now.Add(-time.Millisecond))

	// A value that no job has may be about to be collected. A new incarnation wins over that removal.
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

// adoptValues returns records that preserve the secret's own values which the project's jobs use, before the sent value replaces them.
// A rollback needs those values.
func (e *Editor) adoptValues(sent record.DeployedKey, at time.Time) (out []record.Value) {
	s := e.Index.Secret(sent.Secret)
	if s == nil {
		return nil
	}

	for _, v := range s.Values {
		key := record.DeployedKey{Project: sent.Project, Secret: s.Name, Version: v.Version}
		keepsValue := func(j *record.Job) bool { return v.Version == s.Version() || j.Rollback != nil }
		if key != sent && e.Index.ValueInForce(key) == nil && slices.ContainsFunc(e.Index.JobsWithValue(key), keepsValue) {
			out = append(out, e.newValue(key, v, at))
		}
	}
	return out
}

// newValue returns a new incarnation of a deployed value, which begins at that time.
func (e *Editor) newValue(key record.DeployedKey, v record.SealedValue, at time.Time) *record.Deployed {
	return &record.Deployed{
		Key: key, Value: v, After: e.Index.Secret(key.Secret).LastSet(),
		Stamp: e.Writer.First(record.NextIncarnation(at.UnixMilli(), e.Index.Deployed[key])),
	}
}

// RemoveValues returns the tombstones of the deployed values of the named secret, which are written with that of the secret.
func (e *Editor) RemoveValues(name string, now time.Time) ([]gossip.Record, error) {
	var gone []record.Value
	for _, d := range e.Index.DeployedValues(name) {
		gone = append(gone, d.Tombstone(e.Writer))
	}
	return encodeAll(gone, now)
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

// keepsOtherValue reports whether some job keeps a deployed value of s that is not the current one.
func (e *Editor) keepsOtherValue(s *record.Secret) bool {
	return slices.ContainsFunc(e.Index.DeployedValues(s.Name), func(d *record.Deployed) bool {
		return d.Key.Version != s.Version() && !s.Overrides(d) && len(e.Index.JobsWithValue(d.Key)) > 0
	})
}

// resolveSecrets gives the files of spec, which ch writes, the versions that its tasks should have.
func (e *Editor) resolveSecrets(ch Change, spec *api.Job) {
	asked := spec.Secrets
	spec.Secrets = e.Index.CurrentSecrets(spec)
	for i, f := range asked {
		if ch.Dry && f.Version == api.UnsentVersion {
			spec.Secrets[i] = f
		}
	}
}

// mayChooseValues returns a Forbidden error if next starts using a deployed value of a secret that the token may not set. The value
// would later reach every other job that uses the secret.
func (e *Editor) mayChooseValues(all *rights.Cluster, who api.Token, next *api.Job) error {
	for _, f := range next.Secrets {
		key := record.DeployedKeyOf(next, f)
		had := slices.Contains(e.Index.JobsWithValue(key), e.Index.Jobs[next.Name])
		if had || e.Index.DeployedValue(key) == nil || f.Version == e.Index.Secret(f.Secret).Version() {
			continue
		}
		if err := all.MaySetSecret(who, f.Secret); err != nil {
			return err
		}
	}
	return nil
}
