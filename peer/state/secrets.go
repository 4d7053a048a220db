package state

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// sealPause is the least time that a node waits before each try to encrypt users' secrets anew, after the cluster's secret was
// rotated. It waits up to twice as long.
const sealPause = 5 * time.Second

// Unseal decrypts the value of a secret, which was sealed with the present secret of the cluster or with an earlier one.
func (s *State) Unseal(name string, v record.SealedValue) ([]byte, error) {
	value, err := s.Config.Secret.Open(name, v)
	for _, earlier := range s.earlierSecrets {
		if err == nil {
			break
		}
		if old, failed := earlier.Open(name, v); failed == nil {
			return old, nil
		}
	}
	return value, err
}

// Reseal seals with the present secret of the cluster the values that were sealed with an earlier one. It ends when that is done, or
// when ctx ends. All nodes do this, after random pauses, so that one of them is enough.
func (s *State) Reseal(ctx context.Context) error {
	for len(s.earlierSecrets) > 0 {
		if !timing.Sleep(ctx, sealPause+rand.N(sealPause)) {
			return nil
		}
		err := s.View().CheckReady() // until the node knows the table, more records may come
		for _, kind := range record.Kinds() {
			if kind.SealedPartName != "" {
				err = errors.Join(err, s.resealKind(ctx, kind))
			}
		}
		if err == nil {
			err = s.Config.Dir.ForgetEarlierSecrets()
		}
		if err == nil {
			return nil
		}
		s.Log.WithError(err).Debug("secrets are not yet encrypted with the new cluster secret")
	}
	return nil
}

// resealKind seals with the present secret of the cluster what the records of one kind have sealed with an earlier one.
func (s *State) resealKind(ctx context.Context, kind record.Traits) (err error) {
	var keys []string
	s.Table.Range(kind.Prefix, func(r gossip.Record) bool {
		keys = append(keys, r.Key)
		return true
	})
	for _, key := range keys {
		_, failed := s.WriteRecord(ctx, record.SubjectOf(key), func(c *core.Core, now time.Time) (*gossip.Record, error) {
			e := c.Editor()
			if kind.ResealWhenReady && e.NotReady != nil {
				return nil, e.NotReady
			}
			return e.Writer.Reseal(key, e.Index.Get(key), s.resealed, now)
		})
		err = errors.Join(err, failed)
	}
	return err
}

// resealed returns the value of a secret as the present secret of the cluster seals it. It returns false if the value is sealed so
// already, or cannot be decrypted.
func (s *State) resealed(name string, v record.SealedValue) (record.SealedValue, bool) {
	if _, err := s.Config.Secret.Open(name, v); err == nil {
		return v, false
	}
	value, err := s.Unseal(name, v)
	if err != nil {
		return v, false // nobody can open it
	}
	next := s.Config.Secret.Seal(name, value)
	next.Version = v.Version
	return next, true
}

// ReceiverURL decrypts the URL of a receiver.
func (s *State) ReceiverURL(r *record.Receiver) (string, error) {
	url, err := s.Unseal(record.ReceiverSealName(r.Name), r.SealedURL())
	if err != nil {
		return "", errors.New("cannot decrypt the URL: remove the receiver, and add it again")
	}
	return string(url), nil
}
