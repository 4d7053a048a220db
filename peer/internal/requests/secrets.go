package requests

import (
	"bytes"
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// Secrets lists the secrets, see api.Service.
func (p *Requests) Secrets(ctx context.Context) ([]api.Secret, error) { return p.secrets(ctx, "") }

// Secret returns one secret without its value, see api.Service.
func (p *Requests) Secret(ctx context.Context, name string) (api.Secret, error) {
	if err := api.CheckSecretName(name); err != nil {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "%s", err)
	}
	all, err := p.secrets(ctx, name)
	if err != nil {
		return api.Secret{}, err
	}
	return all[0], nil
}

func (p *Requests) secrets(ctx context.Context, name string) ([]api.Secret, error) {
	if err := p.Ready(ctx); err != nil {
		return nil, err
	}
	return status.Secrets(p.World(), name)
}

// SetSecret gives a secret a value, see api.Service.
func (p *Requests) SetSecret(ctx context.Context, name string, value []byte) error {
	if err := api.CheckSecret(name, value); err != nil {
		return err
	}
	if err := may(ctx, p.World, (*rights.Cluster).OwnsSecret, name); err != nil {
		return err
	}
	refusal := may(ctx, p.World, (*rights.Cluster).MaySetSecret, name)
	_, err := p.WriteOne(ctx, "secret "+name, func(now time.Time) (*gossip.Record, error) {
		sealed := p.Config.Secret.Seal(name, value)
		for _, old := range p.Core.SealedValues(name) {
			if v, err := p.OpenSealed(name, old); err == nil && bytes.Equal(v, value) {
				sealed.Version = old.Version // it may come from an earlier secret of the cluster
			}
		}
		r, err := p.Core.Editor().SetSecret(name, sealed, now)
		if r != nil && refusal != nil { // the same value again feeds nobody, and each deploy sends it
			return nil, refusal
		}
		return r, err
	})
	return err
}

// RemoveSecret removes a secret that no job uses, see api.Service.
func (p *Requests) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	was, err := p.Secret(ctx, name)
	if err != nil {
		return was, err
	}
	if err := may(ctx, p.World, (*rights.Cluster).OwnsSecret, name); err != nil {
		return api.Secret{}, err
	}
	_, err = p.WriteOne(ctx, "secret "+name, func(now time.Time) (*gossip.Record, error) { return p.Core.Editor().RemoveSecret(name, now) })
	return was, err
}
