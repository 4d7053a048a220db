package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// store writes records to as many disks as make them safe, or as can be reached. If ack.Greater is not empty, those
// records win over them: the table had them before if stale is set, and otherwise another node has written them since.
// With replica.ErrDiskFull the records are in the table, and ack is valid.
func (p *State) store(ctx context.Context, wanted int, recs []gossip.Record) (ack replica.Ack, stale bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, WriteWait)
	defer cancel()
	ack, err = p.Replica.Replicate(ctx, wanted, recs...)
	var before *gossip.StaleError
	if stale = errors.As(err, &before); stale {
		ack.Greater, err = before.Current, nil
	} else if errors.Is(err, gossip.ErrFull) {
		err = api.Errorf(api.TableFull, "node %s has no room for the record: %v", p.Config.Name, err).
			WithHint("orch jobs lists the jobs, and orch rm removes those that are not needed; their records take up room for another day")
	}
	if err == nil || errors.Is(err, replica.ErrDiskFull) {
		p.CatchUp(slices.Concat(recs, ack.Greater))
	}
	return ack, stale, err
}

// StoreData writes records that say where data are. If other nodes have written greater records meanwhile, it returns
// those. It fails if they are not on this node's own disk.
func (p *State) StoreData(ctx context.Context, recs ...gossip.Record) (greater []gossip.Record, err error) {
	if len(recs) == 0 {
		return nil, nil
	}
	ack, _, err := p.store(ctx, p.Disks(), recs)
	return ack.Greater, err
}

// WriteData stores the records that next returns, and returns them. If another write gets in first, it tries again.
// What names the data in errors. Next is called with the lock held. The records have the name of the token that ctx has,
// see api.CallerOf. If the disk of this node is full, that of another node will do.
func (p *State) WriteData(ctx context.Context, what string, next func(now time.Time) ([]gossip.Record, error)) ([]gossip.Record, error) {
	for range maxTries {
		p.Lock()
		recs, err := next(time.Now())
		p.Unlock()
		if err != nil {
			return nil, err
		}
		for i, r := range recs {
			recs[i] = record.Sign(r, api.CallerOf(ctx).Name)
		}
		if len(recs) == 0 {
			return nil, nil
		}
		ack, _, err := p.store(ctx, p.Disks(), recs)
		switch full := errors.Is(err, replica.ErrDiskFull); {
		case err != nil && !full:
			return nil, fmt.Errorf("store %s: %w", what, err)
		case len(ack.Greater) > 0:
		case ack.Disks == 0:
			return nil, api.Errorf(api.Internal, "the change of %s is only in memory, since the disk of node %s is full and no other node has stored it", what, p.Config.Name).
				WithHint("make room on that disk before the agent restarts; the change is written then")
		default:
			return recs, nil
		}
	}
	return nil, api.Errorf(api.Stale, "%s was changed elsewhere at the same time", what).WithHint("look at it again, and repeat what is still wanted")
}

// WriteOne is WriteData for one record, or none if next returns nil. It reports whether there was one.
func (p *State) WriteOne(ctx context.Context, what string, next func(now time.Time) (*gossip.Record, error)) (wrote bool, err error) {
	recs, err := p.WriteData(ctx, what, func(now time.Time) ([]gossip.Record, error) {
		r, err := next(now)
		if r == nil {
			return nil, err
		}
		return []gossip.Record{*r}, err
	})
	return len(recs) > 0, err
}
