package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// A diskNeed says which disk a write has to reach, even if that disk is slow.
type diskNeed int

const (
	anyDisk diskNeed = iota
	ownDisk
)

// awaitDisks gives a write of recs WriteWait to reach all its disks. If it has not reached the needed one by then, awaitDisks keeps
// waiting, for up to [rpc.WriteTime] in total. It then fails with [api.NotStored] for anyDisk, and with [replica.ErrUnsaved] for ownDisk.
// In both cases the records stay in the table, so that a job which fills all disks can be removed.
func (s *State) awaitDisks(
	ctx context.Context, lock replica.Lock, need diskNeed, recs []gossip.Record, write func(context.Context) (replica.Ack, error),
) (replica.Ack, error) {
	patient, cancel := context.WithTimeout(ctx, rpc.WriteTime)
	defer cancel()
	brief, cancelBrief := context.WithTimeout(ctx, WriteWait)
	defer cancelBrief()

	ack, err := write(brief)
	isEnough := need == anyDisk && ack.Disks > 0
	if !isEnough && ack.AwaitOwnDisk != nil {
		err = ack.AwaitOwnDisk(patient)
		if err == nil {
			ack.Disks++
		} else if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%w yet, because the disk of node %s is not responding", replica.ErrUnsaved, s.Config.Name)
		}
	}
	if need == ownDisk || !errors.Is(err, replica.ErrUnsaved) {
		return ack, err
	}

	// This node's disk has failed, but that of another node may only be slow.
	peersAreLate := ack.Disks == 0 && len(ack.Greater) == 0 && brief.Err() != nil
	if peersAreLate && patient.Err() == nil {
		ack, _ = s.Table.CountDisksLocked(patient, lock, 1, recs...) // the error is about this node's disk again
	}
	if ack.Disks == 0 {
		return ack, s.NotStored(err)
	}
	return ack, nil
}

// NotStored returns the error for a change that is only in memory. The cause wraps [replica.ErrUnsaved].
func (s *State) NotStored(cause error) error {
	defect := "failing or not responding"
	if errors.Is(cause, replica.ErrDiskFull) {
		defect = "full"
	}
	return api.Errorf(api.NotStored,
		"the change may still take effect, but is only in memory: the disk of node %s is %s", s.Config.Name, defect).
		WithHint("the change is lost if the agents restart before a disk has stored it; to check the disks, run: orch nodes")
}

// store writes records to wanted disks, or to as many as can be reached. If ack.Greater is not empty, those records win over recs:
// the table had them before if stale is set, and otherwise another node has written them since.
func (s *State) store(
	ctx context.Context, lock replica.Lock, wanted int, need diskNeed, recs []gossip.Record,
) (ack replica.Ack, stale bool, err error) {
	ack, err = s.awaitDisks(ctx, lock, need, recs, func(ctx context.Context) (replica.Ack, error) {
		return s.Table.ReplicateLocked(ctx, lock, wanted, recs...)
	})
	var before *gossip.StaleError
	stale = errors.As(err, &before)
	isNotStored := api.CodeOf(err) == api.NotStored
	switch {
	case stale:
		ack.Greater, err = before.Current, nil
	case isNotStored && len(ack.Greater) > 0:
		err = nil // the write has lost, so no disk needs it
	case errors.Is(err, gossip.ErrFull):
		err = api.Errorf(api.TableFull, "the cluster state on node %s is full: %v", s.Config.Name, err).
			WithHint("remove unneeded jobs with orch rm; their space is freed after a day; to list jobs, run: orch jobs")
	}
	if err == nil || isNotStored || errors.Is(err, replica.ErrUnsaved) {
		s.CatchUp(slices.Concat(recs, ack.Greater))
	}

	if ack.Disks > 0 && len(ack.Greater) == 0 {
		stillWanted := min(wanted, s.Disks()) // the write may have removed a member
		consistency.ReportOf(ctx).NoteWrite(api.Durability{Disks: min(ack.Disks, stillWanted), Wanted: stillWanted})
	}
	return ack, stale, err
}

// countDisks sends the record under a key to other nodes again, to find out on how many disks it is. It releases the lock.
func (s *State) countDisks(ctx context.Context, lock replica.Lock, key string) (gossip.Record, api.Durability, error) {
	r, found := s.Table.Get(key)
	if !found {
		return r, api.Durability{}, fmt.Errorf("cannot confirm the write of record %s: %w", key, gossip.ErrNotKept)
	}

	wanted := s.Disks()
	ack, err := s.awaitDisks(ctx, lock, anyDisk, []gossip.Record{r}, func(ctx context.Context) (replica.Ack, error) {
		return s.Table.CountDisksLocked(ctx, lock, wanted, r)
	})
	if api.CodeOf(err) == api.NotStored && len(s.Table.UnwrittenRecords(gossip.Topic{Keys: []string{key}})) == 0 {
		ack.Disks = 1 // this node's disk got the record before it failed
	} else if err != nil {
		return r, api.Durability{}, err
	}

	if len(ack.Greater) > 0 {
		r, _ = s.Table.Get(key)
	}
	return r, api.Durability{Disks: ack.Disks, Wanted: wanted}, nil
}

// AwaitStored waits until some disk has the records of a topic, or fails with [api.NotStored]. A request that finds nothing to change
// needs it, because it may repeat a change that is only in memory.
func (s *State) AwaitStored(ctx context.Context, topic gossip.Topic) error {
	recs := s.Table.UnwrittenRecords(topic)
	if len(recs) == 0 {
		return nil
	}

	noRivals := replica.Lock{Exclusive: true}
	_, err := s.awaitDisks(ctx, noRivals, anyDisk, recs, func(ctx context.Context) (replica.Ack, error) {
		return s.Table.CountDisksLocked(ctx, noRivals, 1, recs...)
	})
	return err
}

// ReportDisks tells the client of a write that changed nothing how safely the record under a key is stored. Any later version counts too.
func (s *State) ReportDisks(ctx context.Context, key string) {
	if _, stored, err := s.countDisks(ctx, replica.Lock{Exclusive: true}, key); err == nil {
		consistency.ReportOf(ctx).NoteWrite(stored)
	}
}

// StoreRecords writes records that the core has made, such as pins and volume records, to as many disks as make them safe or can be
// reached. If other nodes have written greater records meanwhile, it returns those. It fails if the records are not on this node's disk.
func (s *State) StoreRecords(ctx context.Context, recs ...gossip.Record) (greater []gossip.Record, err error) {
	if len(recs) == 0 {
		return nil, nil
	}
	ack, _, err := s.store(ctx, replica.Lock{}, s.Disks(), ownDisk, recs)
	return ack.Greater, err
}

// WriteRecords stores the records that next returns, and returns them. If another node's write gets in first, it calls next again.
// Next runs inside [State.Update], and what names the records in errors. The records get the name of the API token in ctx, see
// api.CallerOf. If the disk of this node is full or failing, that of another node will do.
//
// If next can find a user's request already done, the caller must pass the key prefixes of its records, for [State.AwaitStored].
func (s *State) WriteRecords(ctx context.Context, what string, next NextRecords, prefixes ...string) ([]gossip.Record, error) {
	return s.WriteLocked(ctx, replica.Lock{Topic: gossip.Topic{Prefixes: prefixes}}, what, next)
}

// NextRecords computes the records of a write from the present state.
type NextRecords func(c *core.Core, now time.Time) ([]gossip.Record, error)

// WriteLocked is WriteRecords for a caller that has a lock from [State.LockTopic]. The write releases it.
func (s *State) WriteLocked(ctx context.Context, lock replica.Lock, what string, next NextRecords) (recs []gossip.Record, err error) {
	defer lock.End()
	for range maxTries {
		s.Update(func(c *core.Core) {
			recs, err = next(c, time.Now())
			if lock.Lookup != nil { // only users' changes take a lock
				c.Table.SetPrecedence(recs, lock.SawMajority())
			}
		})
		if err != nil {
			return nil, err
		}
		for i, r := range recs {
			recs[i] = record.Sign(r, api.CallerOf(ctx).Name)
		}
		if len(recs) == 0 {
			lock.End()
			return nil, s.AwaitStored(ctx, lock.Topic)
		}

		ack, _, err := s.store(ctx, lock, s.Disks(), anyDisk, recs)
		if err != nil {
			return nil, fmt.Errorf("cannot store %s: %w", what, err)
		}
		if len(ack.Greater) == 0 {
			return recs, nil
		}
	}
	return nil, api.Errorf(api.Stale, "%s was changed by a concurrent request", what).
		WithHint("check the current state, and repeat your change if it is still needed")
}

// WriteRecord is WriteRecords for one record, or none if next returns nil. It reports whether there was one.
func (s *State) WriteRecord(
	ctx context.Context, what string, next func(c *core.Core, now time.Time) (*gossip.Record, error), prefixes ...string,
) (wrote bool, err error) {
	recs, err := s.WriteRecords(ctx, what, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return AsList(next(c, now))
	}, prefixes...)
	return len(recs) > 0, err
}

// AsList converts a result with one record, which may be nil, to the result of [NextRecords].
func AsList(r *gossip.Record, err error) ([]gossip.Record, error) {
	if r == nil {
		return nil, err
	}
	return []gossip.Record{*r}, err
}
