package loop

import (
	"encoding/json"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// unseal decrypts the secrets of a task, and stores the resulting files in the effect.
func (l *Loop) unseal(e *effect.Unseal) error {
	for i, file := range e.Files {
		value, err := l.state.Unseal(file.Secret, e.Sealed[i])
		if err != nil {
			return err
		}

		e.Opened = append(e.Opened, runtime.SecretFile{
			Path:     file.Path,
			UID:      file.UID,
			GID:      file.GID,
			Mode:     file.Permissions(),
			Writable: file.Writable,
			Value:    value,
		})
	}
	return nil
}

// registryCredentials returns the credentials that the cluster stores for an image registry. It returns false if they are missing or
// unreadable.
func (l *Loop) registryCredentials(registry string) (api.Login, bool) {
	name := api.LoginPrefix + registry
	sealed := l.state.Get(func(c *core.Core) []record.SealedValue { return c.Table.SealedValues(name) })
	if len(sealed) == 0 {
		return api.Login{}, false
	}

	login, err := l.unsealLogin(name, sealed[0])
	if err != nil {
		l.log.WithField("registry", registry).Warn("cannot read a registry login; to log in again, run: orch login")
		return login, false
	}
	return login, true
}

// unsealLogin decrypts and decodes a stored registry login.
func (l *Loop) unsealLogin(name string, sealed record.SealedValue) (api.Login, error) {
	value, err := l.state.Unseal(name, sealed)
	if err != nil {
		return api.Login{}, err
	}

	var login api.Login
	err = json.Unmarshal(value, &login)
	return login, err
}
