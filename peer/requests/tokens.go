package requests

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/state"
)

// TokenOf returns the token for the API that has this value. It returns false if there is none that works now. It does
// not wait for other nodes.
func (rq *Requests) TokenOf(value string) (t api.Token, ok bool) {
	hash := sha256.Sum256([]byte(value))
	rq.state.Read(func(c *core.Core) { t, ok = c.Table.TokenOf(hash, time.Now()) })
	return t, ok
}

// Tokens lists the tokens for the API, see api.Service.
func (rq *Requests) Tokens(context.Context) ([]api.Token, error) {
	w := rq.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, err
	}
	return status.Tokens(w), nil
}

// CreateToken creates a token for the API, see api.Service.
func (rq *Requests) CreateToken(ctx context.Context, r api.TokenRequest) (api.NewToken, error) {
	if err := r.Validate(); err != nil {
		return api.NewToken{}, err
	}
	issuer, err := rq.cfg.Secret.Issuer()
	if err != nil {
		return api.NewToken{}, err
	}
	value := api.TokenPrefix + rand.Text() + "-" + issuer.Fingerprint()
	hash := sha256.Sum256([]byte(value))

	lock, err := rq.state.LockTopic(ctx, record.TokensTopic())
	if err != nil {
		return api.NewToken{}, err
	}
	_, err = rq.state.WriteLocked(ctx, lock, "token "+r.Name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return state.AsList(c.Editor().CreateToken(r, hash, now))
	})
	if err != nil {
		return api.NewToken{}, err
	}
	t, ok := rq.TokenOf(value)
	if !ok {
		return api.NewToken{}, api.Errorf(api.Stale, "token %s was removed or expired while it was being created", r.Name)
	}
	return api.NewToken{Token: t, Value: value}, nil
}

// RemoveToken removes a token for the API, see api.Service.
func (rq *Requests) RemoveToken(ctx context.Context, name string) (was api.Token, err error) {
	lock, err := rq.state.LockTopic(ctx, record.TokensTopic())
	if err != nil {
		return was, err
	}
	_, err = rq.state.WriteLocked(ctx, lock, "token "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		for _, t := range status.Tokens(c.World(now)) {
			if t.Name == name {
				was = t
			}
		}
		return state.AsList(c.Editor().RemoveToken(name, now))
	})
	return was, err
}
