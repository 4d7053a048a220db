package state

import (
	"errors"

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
