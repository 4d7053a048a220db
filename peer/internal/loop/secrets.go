package loop

import (
	"encoding/json"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/runtime"
)

// unseal decrypts the secrets that a task gets.
func (p *Loop) unseal(e *effect.Unseal) error {
	for i, f := range e.Files {
		value, err := p.OpenSealed(f.Secret, e.Sealed[i])
		if err != nil {
			return err
		}
		e.Opened = append(e.Opened, runtime.SecretFile{Path: f.Path, UID: f.UID, GID: f.GID, Mode: f.Permissions(), Writable: f.Writable, Value: value})
	}
	return nil
}

// login returns the cluster's login for a registry.
func (p *Loop) login(registry string) (l api.Login, ok bool) {
	name := api.LoginPrefix + registry
	p.Lock()
	sealed, _ := p.Core.SecretsOf([]api.SecretFile{{Secret: name}})
	p.Unlock()
	if sealed[0].Sealed == nil {
		return l, false
	}
	value, err := p.OpenSealed(name, sealed[0])
	if err == nil {
		err = json.Unmarshal(value, &l)
	}
	if err != nil {
		p.Log.WithField("registry", registry).Warn("the login for a registry cannot be read: repeat orch login")
	}
	return l, err == nil
}
