package state

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// sealPause is how long a node waits at least before it seals secrets again. It waits up to twice as long.
const sealPause = 5 * time.Second

// OpenSealed decrypts a value that was sealed with the present secret of the cluster or with an earlier one.
func (p *State) OpenSealed(name string, v record.SealedValue) ([]byte, error) {
	value, err := p.Config.Secret.Open(name, v)
	for _, s := range p.earlier {
		if err == nil {
			break
		}
		if old, failed := s.Open(name, v); failed == nil {
			return old, nil
		}
	}
	return value, err
}

// SealAgain seals with the present secret of the cluster what was sealed with an earlier one. It ends when that is
// done, or when ctx ends. All nodes do this, at different moments, so that one of them is enough.
func (p *State) SealAgain(ctx context.Context) error {
	for len(p.earlier) > 0 {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(sealPause + rand.N(sealPause)):
		}
		all, err := status.Secrets(p.World(), "")
		for _, s := range all {
			_, failed := p.WriteOne(ctx, "secret "+s.Name, func(now time.Time) (*gossip.Record, error) {
				return p.Core.Editor().SealAgain(s.Name, func(v record.SealedValue) (record.SealedValue, bool) { return p.renewed(s.Name, v) }, now)
			})
			err = errors.Join(err, failed)
		}
		if err == nil {
			err = p.Config.Dir.ForgetEarlier()
		}
		if err == nil {
			return nil
		}
		p.Log.WithError(err).Debug("secrets are not yet sealed with the new secret of the cluster")
	}
	return nil
}

// renewed returns a value as the present secret of the cluster seals it, or false if it can stay as it is.
func (p *State) renewed(name string, v record.SealedValue) (record.SealedValue, bool) {
	if _, err := p.Config.Secret.Open(name, v); err == nil {
		return v, false
	}
	value, err := p.OpenSealed(name, v)
	if err != nil {
		return v, false // nobody can open it
	}
	next := p.Config.Secret.Seal(name, value)
	next.Version = v.Version
	return next, true
}
