package state

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// resealCertificates seals with the present secret of the cluster the certificates that were sealed with an earlier one.
func (s *State) resealCertificates(ctx context.Context) (err error) {
	for name := range s.View().Index.Certificates {
		_, failed := s.WriteRecord(ctx, "the certificate of "+name, func(c *core.Core, now time.Time) (*gossip.Record, error) {
			e := c.Editor()
			old := e.Index.Certificate(name)
			if old == nil {
				return nil, nil
			}
			v, changed := s.resealed(record.CertificateSeal(name), record.SealedValue{Sealed: old.Sealed})
			if !changed {
				return nil, nil
			}
			next := *old
			next.Sealed, next.Stamp = v.Sealed, e.Writer.Next(old.Stamp)
			r, err := next.Record(now)
			return &r, err
		})
		err = errors.Join(err, failed)
	}
	return err
}
