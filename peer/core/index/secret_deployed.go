package index

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// DeployedValue returns the deployed value with that key, or nil if it does not exist or is removed.
func (x *Index) DeployedValue(k record.DeployedKey) *record.Deployed {
	if d := x.Deployed[k]; d != nil && !d.Removed {
		return d
	}
	return nil
}

// DeployedValues lists the deployed values of the named secret that are not removed, sorted by key.
func (x *Index) DeployedValues(name string) (out []*record.Deployed) {
	for k, d := range x.Deployed {
		if k.Secret == name && !d.Removed {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b *record.Deployed) int { return strings.Compare(a.Key.Record(), b.Key.Record()) })
	return out
}

// ValueInForce is like [Index.DeployedValue], but also returns nil if a user has set the secret since the value was sent.
func (x *Index) ValueInForce(k record.DeployedKey) *record.Deployed {
	if d := x.DeployedValue(k); d != nil && !x.Secret(k.Secret).Overrides(d) {
		return d
	}
	return nil
}

// SealedValue returns the encrypted secret value for the key, or nil. It looks for a deployed value first, and then in the secret's own
// record.
func (x *Index) SealedValue(k record.DeployedKey) *record.SealedValue {
	if d := x.DeployedValue(k); d != nil {
		return &d.Value
	}
	return x.Secret(k.Secret).Value(k.Version)
}

// CurrentSecrets returns a copy of the spec's secret files, with the versions that tasks should use. A file keeps a deployed value until
// a user sets the secret directly. Other files get the secret's current version, or stay unchanged if the secret does not exist.
func (x *Index) CurrentSecrets(spec *api.Job) []api.SecretFile {
	files := slices.Clone(spec.Secrets)
	for i, f := range files {
		_, kept := x.pinsDeployedValue(spec, f)
		if s := x.Secret(f.Secret); s != nil && !kept {
			files[i].Version = s.Version()
		}
	}
	return files
}

// KeptValues computes the Deployed field of a job version with the given spec. It has an entry for each secret that is pinned to a
// deployed value, and is nil if there are none.
func (x *Index) KeptValues(spec *api.Job) map[string]time.Time {
	all := map[string]time.Time{}
	for _, f := range spec.Secrets {
		if after, kept := x.pinsDeployedValue(spec, f); kept {
			all[f.Secret] = after
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

// pinsDeployedValue reports whether a secret file of the spec is pinned to a deployed value that no user has overridden since. It also
// returns the value's After time: when the secret had last been set directly, as of that deploy.
func (x *Index) pinsDeployedValue(spec *api.Job, f api.SecretFile) (after time.Time, kept bool) {
	key := record.DeployedKeyOf(spec, f)

	// The job record has this information too, and may arrive before the value's own record.
	if j := x.Jobs[spec.Name]; j != nil && !j.Removed && referencesValue(&j.Spec, key) {
		after, kept = j.Deployed[f.Secret]
	}
	if d := x.DeployedValue(key); d != nil && !d.After.Before(after) {
		after, kept = d.After, true
	}
	return after, kept && !x.Secret(f.Secret).LastSet().After(after)
}

// JobsWithValue lists the jobs whose current specification names that value, sorted by name.
func (x *Index) JobsWithValue(k record.DeployedKey) []*record.Job {
	return slices.DeleteFunc(x.SortedJobs(), func(j *record.Job) bool { return !referencesValue(&j.Spec, k) })
}

func referencesValue(spec *api.Job, k record.DeployedKey) bool {
	return slices.ContainsFunc(spec.Secrets, func(f api.SecretFile) bool { return record.DeployedKeyOf(spec, f) == k })
}
