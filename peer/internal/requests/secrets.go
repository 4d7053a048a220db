package requests

import (
	"bytes"
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// Secrets lists the secrets, see api.Service.
func (rq *Requests) Secrets(ctx context.Context) ([]api.Secret, error) { return rq.secrets(ctx, "") }

// Secret returns one secret without its value, see api.Service.
func (rq *Requests) Secret(ctx context.Context, name string) (api.Secret, error) {
	if err := api.CheckSecretName(name); err != nil {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "%s", err)
	}
	all, err := rq.secrets(ctx, name)
	if err != nil {
		return api.Secret{}, err
	}
	return all[0], nil
}

func (rq *Requests) secrets(ctx context.Context, name string) ([]api.Secret, error) {
	if err := rq.Ready(ctx); err != nil {
		return nil, err
	}
	return status.Secrets(rq.state.View(), name)
}

// SetSecret gives a secret a value, see api.Service.
func (rq *Requests) SetSecret(ctx context.Context, name string, value []byte) error {
	if err := api.CheckSecret(name, value); err != nil {
		return err
	}
	if err := rq.state.May(ctx, (*rights.Cluster).OwnsSecret, name); err != nil {
		return err
	}
	if err := rq.parts.Network.CheckSecret(name, value); err != nil {
		return err
	}
	refusal := rq.state.May(ctx, (*rights.Cluster).MaySetSecret, name)
	_, err := rq.state.WriteRecord(ctx, "secret "+name, func(c *core.Core, now time.Time) (*gossip.Record, error) {
		sealed := rq.cfg.Secret.Seal(name, value)
		for _, old := range c.SealedValues(name) {
			if v, err := rq.state.Unseal(name, old); err == nil && bytes.Equal(v, value) {
				sealed.Version = old.Version // it may come from an earlier secret of the cluster
			}
		}
		r, err := c.Editor().SetSecret(name, sealed, now)
		if r != nil && refusal != nil { // the same value again feeds nobody, and each deploy sends it
			return nil, refusal
		}
		return r, err
	})
	return err
}

// RemoveSecret removes a secret that no job uses, see api.Service.
func (rq *Requests) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	was, err := rq.Secret(ctx, name)
	if err != nil {
		return was, err
	}
	if err := rq.state.May(ctx, (*rights.Cluster).OwnsSecret, name); err != nil {
		return api.Secret{}, err
	}
	_, err = rq.state.WriteRecord(ctx, "secret "+name, func(c *core.Core, now time.Time) (*gossip.Record, error) {
		return c.Editor().RemoveSecret(name, now)
	})
	return was, err
}
