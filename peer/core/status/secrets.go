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

// Secrets returns the API representation of all secrets, without their values. If a name is given, it returns only that
// secret, or an error if the secret does not exist.
func Secrets(w *world.World, name string) ([]api.Secret, error) {
	secrets := []api.Secret{}
	for _, secretName := range w.Index.SecretNames() {
		if name == "" || secretName == name {
			secrets = append(secrets, toAPISecret(w, secretName))
		}
	}

	if name != "" && len(secrets) == 0 {
		return nil, SecretNotFound(name)
	}
	return secrets, nil
}

// toAPISecret returns the API representation of an existing secret, without its contents.
func toAPISecret(w *world.World, name string) api.Secret {
	secret := w.Index.Secrets[name]

	var values []api.DeployedValue
	for _, deployed := range w.Index.DeployedValues(name) {
		values = append(values, api.DeployedValue{
			Project:    deployed.Key.Project,
			Version:    deployed.Key.Version,
			Overridden: secret.Overrides(deployed),
		})
	}

	return api.Secret{
		Name:      name,
		Version:   secret.Version(),
		Size:      secret.Values[0].Size,
		CreatedAt: time.UnixMilli(int64(secret.Stamp.Major)).UTC(),
		UpdatedAt: secret.UpdatedAt,
		Jobs:      append([]string{}, w.Index.JobsWithSecret(name)...),
		Values:    values,
	}
}

// SecretNotFound returns the error for an unknown secret name.
func SecretNotFound(name string) error {
	return api.Errorf(api.SecretNotFound, "secret %.80q not found", name).WithHint(reason.TrySecrets)
}

// Tokens lists the API tokens that have not been removed, sorted by name.
func Tokens(w *world.World) []api.Token {
	out := []api.Token{}
	for _, name := range slices.Sorted(maps.Keys(w.Index.Tokens)) {
		if token := w.Index.Tokens[name]; !token.Removed {
			out = append(out, Token(token, w.Now))
		}
	}
	return out
}

// Token returns the API representation of a token, including whether it has expired at the given time.
func Token(token *record.Token, now time.Time) api.Token {
	return api.Token{
		Name:      token.Name,
		Role:      token.Role,
		Projects:  slices.Clone(token.Projects),
		Allow:     slices.Clone(token.Allow),
		Domains:   slices.Clone(token.Domains),
		CreatedAt: time.UnixMilli(int64(token.Stamp.Major)).UTC(),
		ExpiresAt: record.TimeOrNil(token.ExpiresAt),
		Expired:   token.Expired(now),
	}
}
