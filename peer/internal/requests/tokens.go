package requests

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// TokenOf returns the token for the API that has this value. It returns false if there is none that works now. It does
// not wait for other nodes.
func (p *Requests) TokenOf(value string) (api.Token, bool) {
	hash := sha256.Sum256([]byte(value))
	p.Lock()
	defer p.Unlock()
	return p.Core.TokenOf(hash, time.Now())
}

// Tokens lists the tokens for the API, see api.Service.
func (p *Requests) Tokens(context.Context) ([]api.Token, error) {
	w := p.World()
	if err := w.Ready(); err != nil {
		return nil, err
	}
	return status.Tokens(w), nil
}

// CreateToken creates a token for the API, see api.Service.
func (p *Requests) CreateToken(ctx context.Context, r api.TokenRequest) (api.NewToken, error) {
	if err := r.Validate(); err != nil {
		return api.NewToken{}, err
	}
	issuer, err := p.Config.Secret.Issuer()
	if err != nil {
		return api.NewToken{}, err
	}
	value := api.TokenPrefix + rand.Text() + "-" + issuer.Fingerprint()
	hash := sha256.Sum256([]byte(value))
	_, err = p.WriteOne(ctx, "token "+r.Name, func(now time.Time) (*gossip.Record, error) { return p.Core.Editor().CreateToken(r, hash, now) })
	if err != nil {
		return api.NewToken{}, err
	}
	t, ok := p.TokenOf(value)
	if !ok {
		return api.NewToken{}, api.Errorf(api.Stale, "token %s was removed, or has expired, in the same moment", r.Name)
	}
	return api.NewToken{Token: t, Value: value}, nil
}

// RemoveToken removes a token for the API, see api.Service.
func (p *Requests) RemoveToken(ctx context.Context, name string) (was api.Token, err error) {
	_, err = p.WriteOne(ctx, "token "+name, func(now time.Time) (*gossip.Record, error) {
		for _, t := range status.Tokens(p.Core.World(now)) {
			if t.Name == name {
				was = t
			}
		}
		return p.Core.Editor().RemoveToken(name, now)
	})
	return was, err
}
