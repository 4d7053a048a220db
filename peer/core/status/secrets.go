package status

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Secrets returns the API representation of all secrets, without their values. If a name is given, it returns only that secret, or an error
// if the secret does not exist.
func Secrets(w *world.World, name string) ([]api.Secret, error) {
	out := []api.Secret{}
	for _, secretName := range w.Index.SecretNames() {
		if name != "" && secretName != name {
			continue
		}

		s := w.Index.Secrets[secretName]
		var values []api.DeployedValue
		for _, d := range w.Index.DeployedValues(secretName) {
			values = append(values, api.DeployedValue{Project: d.Key.Project, Version: d.Key.Version, Overridden: s.Overrides(d)})
		}
		out = append(out, api.Secret{
			Name: secretName, Version: s.Version(), Size: s.Values[0].Size,
			CreatedAt: time.UnixMilli(int64(s.Stamp.Major)).UTC(), UpdatedAt: s.UpdatedAt,
			Jobs: append([]string{}, w.Index.JobsWithSecret(secretName)...), Values: values,
		})
	}

	if name != "" && len(out) == 0 {
		return nil, SecretNotFound(name)
	}
	return out, nil
}

// SecretNotFound returns the error for an unknown secret name.
func SecretNotFound(name string) error {
	return api.Errorf(api.SecretNotFound, "secret %.80q not found", name).WithHint(reason.TrySecrets)
}

// Tokens lists the API tokens that have not been removed, sorted by name.
func Tokens(w *world.World) []api.Token {
	out := []api.Token{}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Tokens)) {
		if t := w.Index.Tokens[name]; !t.Removed {
			out = append(out, Token(t, w.Now))
		}
	}
	return out
}

// Token returns the API representation of a token, including whether it has expired at the given time.
func Token(t *record.Token, now time.Time) api.Token {
	return api.Token{
		Name: t.Name, Role: t.Role, Projects: slices.Clone(t.Projects), Allow: slices.Clone(t.Allow), Domains: slices.Clone(t.Domains),
		CreatedAt: time.UnixMilli(int64(t.Stamp.Major)).UTC(), ExpiresAt: record.TimeOrNil(t.ExpiresAt), Expired: t.Expired(now),
	}
}
