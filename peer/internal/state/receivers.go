package state

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ReceiverURL decrypts the URL of a receiver.
func (s *State) ReceiverURL(r *record.Receiver) (string, error) {
	url, err := s.Unseal(record.ReceiverSeal(r.Name), r.SealedURL())
	if err != nil {
		return "", errors.New("its URL cannot be read: remove the receiver, and add it again")
	}
	return string(url), nil
}

// resealReceivers seals with the present secret of the cluster the URLs that were sealed with an earlier one. Nodes of earlier
// releases do not, so it fails until this node knows the table.
func (s *State) resealReceivers(ctx context.Context) error {
	w := s.View()
	err := w.Ready()
	if err != nil {
		return err
	}
	reseal := func(r *record.Receiver) {
		v, _ := s.resealed(record.ReceiverSeal(r.Name), r.SealedURL())
		r.URL = v.Sealed
	}
	for _, r := range w.Index.SortedReceivers() {
		_, failed := s.WriteRecord(ctx, "receiver "+r.Name, func(c *core.Core, now time.Time) (*gossip.Record, error) {
			return c.Editor().EditReceiver(r.Name, reseal, now)
		})
		if api.CodeOf(failed) != api.ReceiverNotFound {
			err = errors.Join(err, failed)
		}
	}
	return err
}
