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

// Secrets lists the secrets or, with a name, that one, as users see them: without their values. A name that no secret has
// is an error.
func Secrets(w *world.World, name string) ([]api.Secret, error) {
	out := []api.Secret{}
	for _, named := range w.Index.SecretNames() {
		if name != "" && named != name {
			continue
		}
		s := w.Index.Secrets[named]
		var values []api.DeployedValue
		for _, d := range w.Index.DeployedValues(named) {
			values = append(values, api.DeployedValue{Project: d.Key.Project, Version: d.Key.Version, Overridden: s.Overrides(d)})
		}
		out = append(out, api.Secret{
			Name: named, Version: s.Version(), Size: s.Values[0].Size,
			CreatedAt: time.UnixMilli(int64(s.Stamp.Major)).UTC(), UpdatedAt: s.UpdatedAt,
			Jobs: append([]string{}, w.Index.JobsWithSecret(named)...), Values: values,
		})
	}
	if name != "" && len(out) == 0 {
		return nil, SecretNotFound(name)
	}
	return out, nil
}

// SecretNotFound returns the error that there is no secret of that name.
func SecretNotFound(name string) error {
	return api.Errorf(api.SecretNotFound, "secret %.80q not found", name).WithHint(reason.TrySecrets)
}

// Tokens lists the API tokens that are not removed as users see them, sorted by name.
func Tokens(w *world.World) []api.Token {
	out := []api.Token{}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Tokens)) {
		if t := w.Index.Tokens[name]; !t.Removed {
			out = append(out, Token(t, w.Now))
		}
	}
	return out
}

// Token returns the API token t as users see it at the time now.
func Token(t *record.Token, now time.Time) api.Token {
	return api.Token{
		Name: t.Name, Role: t.Role, Projects: slices.Clone(t.Projects), Allow: slices.Clone(t.Allow), Domains: slices.Clone(t.Domains),
		CreatedAt: time.UnixMilli(int64(t.Stamp.Major)).UTC(), ExpiresAt: record.TimeOrNil(t.ExpiresAt), Expired: t.Expired(now),
	}
}
