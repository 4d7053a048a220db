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
	for i, f := range e.Files {
		value, err := l.state.Unseal(f.Secret, e.Sealed[i])
		if err != nil {
			return err
		}
		e.Opened = append(e.Opened, runtime.SecretFile{
			Path: f.Path, UID: f.UID, GID: f.GID, Mode: f.Permissions(), Writable: f.Writable, Value: value,
		})
	}
	return nil
}

// registryCredentials returns the credentials that the cluster stores for an image registry. It returns false if they are missing or
// unreadable.
func (l *Loop) registryCredentials(registry string) (login api.Login, ok bool) {
	name := api.LoginPrefix + registry
	var sealed []record.SealedValue
	l.state.Read(func(c *core.Core) { sealed = c.Table.SealedValues(name) })
	if len(sealed) == 0 {
		return login, false
	}

	value, err := l.state.Unseal(name, sealed[0])
	if err == nil {
		err = json.Unmarshal(value, &login)
	}
	if err != nil {
		l.log.WithField("registry", registry).Warn("cannot read a registry login; to log in again, run: orch login")
	}
	return login, err == nil
}
