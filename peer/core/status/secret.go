package status

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Secrets lists the secrets or, with a name, that one, as users see them.
func Secrets(w *world.World, name string) ([]api.Secret, error) {
	out := []api.Secret{}
	for _, named := range w.Index.SecretNames() {
		if name != "" && named != name {
			continue
		}
		s := w.Index.Secrets[named]
		out = append(out, api.Secret{
			Name: named, Version: s.Version(), Size: s.Values[0].Size, CreatedAt: time.UnixMilli(int64(s.Stamp.Major)).UTC(), UpdatedAt: s.UpdatedAt,
			Jobs: append([]string{}, w.Index.JobsWithSecret(named)...),
		})
	}
	if name != "" && len(out) == 0 {
		return nil, SecretNotFound(name)
	}
	return out, nil
}

func SecretNotFound(name string) error {
	return api.Errorf(api.SecretNotFound, "no secret is named %.80q", name).WithHint(reason.TrySecrets)
}
