package index

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Secret returns the named secret, or nil if it does not exist or is removed.
func (x *Index) Secret(name string) *record.Secret {
	if s := x.Secrets[name]; s != nil && !s.Removed {
		return s
	}
	return nil
}

// SecretNames lists the names of the secrets that are not removed, sorted.
func (x *Index) SecretNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(x.Secrets)), func(name string) bool { return x.Secrets[name].Removed })
}

// ValuesInUse returns the values of the secret that some job's current spec refers to. During a canary update, the stable spec counts
// too.
func (x *Index) ValuesInUse(s *record.Secret) []record.SealedValue {
	used := map[string]bool{}
	for _, j := range x.SortedJobs() {
		files := j.Spec.Secrets
		if j.HasCanaries() {
			files = slices.Concat(files, j.Previous.Secrets)
		}
		for _, f := range files {
			used[f.Version] = used[f.Version] || f.Secret == s.Name
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Values), func(v record.SealedValue) bool { return !used[v.Version] })
}

// JobsWithSecret lists the names of the jobs that use the named secret, sorted.
func (x *Index) JobsWithSecret(name string) (out []string) {
	for _, j := range x.SortedJobs() {
		stableUses := j.HasCanaries() && j.Previous.UsesSecret(name)
		if stableUses || j.Spec.UsesSecret(name) || j.Spec.HasCertificate(name) || j.Spec.HasPasswords(name) {
			out = append(out, j.Spec.Name)
		}
	}
	return out
}
