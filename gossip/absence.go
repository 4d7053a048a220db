package gossip

import (
	"errors"
	"slices"
	"time"
)

// A node that was away may have missed removals whose tombstones are dropped by now, and still have
// records that nobody wants any more. In this file a sync finds out which side missed removals, and
// which of its records may be affected.

// ErrClocksDiffer says that one of the clocks is so wrong that the sync cannot tell who was away.
var ErrClocksDiffer = errors.New("the clocks of the two nodes are far apart")

// clocksDisagree reports whether floor (see [Meta]) is in the past by the clock of one side of the sync and in the
// future by that of the other; now is the peer's time. Since a tombstone is dropped only after the retention, a
// floor is at least a day old by the clock of the node that dropped it, so the clocks differ by that much. The
// node whose clock is behind would seem to have missed nothing, and could bring removed records back.
func (s *Session) clocksDisagree(now, floor int64) bool {
	return now > 0 && floor > min(s.began, now) && floor <= max(s.began, now)
}

// answerWants decides which of the requested records to send. If this node may have missed removals, it withholds
// those that the other side does not know at all and that are older than its floor, the time of the newest dropped
// tombstone: they may have been removed. Such records are quarantined at the end of the sync.
func (s *Session) answerWants() {
	missed := s.t.mayHaveMissed(s.theirHello.Floor, s.synced)
	for _, w := range s.theirWants {
		s.toSend[w.Key] = struct{}{}
		if !w.Unknown || !missed {
			continue
		}
		if e, ok := s.t.entry(w.Key); ok && !e.rec.Removed {
			if born, ok := s.t.rules.Created(e.rec); ok && born <= s.theirHello.Floor {
				s.maybeRemoved = append(s.maybeRemoved, w.Key)
			}
		}
	}
	s.theirWants = nil
	if !s.bothMissed() {
		for _, k := range s.maybeRemoved {
			delete(s.toSend, k)
			for child := range s.t.children[k] {
				delete(s.toSend, child)
			}
		}
	}
}

// bothMissed reports whether the other side may have missed removals that this node knows. It
// matters when this node missed some as well: then nobody can tell what was removed, and keeping
// everything does less harm.
func (s *Session) bothMissed() bool { return s.t.mayHaveMissed(s.floor, s.theirHello.Synced) }

// quarantine takes the records that may have been removed during this node's absence out of the table, and puts
// them into out. It runs when everything that the other side has is merged, and also adopts the other side's floor
// (see [Meta]): from then on, both know equally much about removals.
func (s *Session) quarantine(now time.Time, out *SyncOutput) error {
	switch {
	case len(s.maybeRemoved) == 0:
	case s.bothMissed():
		out.BothMissed = true
	default:
		slices.Sort(s.maybeRemoved)
		out.Before = s.t.Meta()
		if err := s.adoptFloor(now); err != nil {
			return err
		}
		out.Quarantined = s.t.removeKeys(s.maybeRemoved)
		s.generation = s.t.generation
	}
	return nil
}

// adoptFloor raises this node's floor (the time of the newest dropped tombstone) to that of the other side. If
// this node had missed removals, other nodes that were away may have sent it records that they should have
// withheld. So all other syncs in progress are invalidated, and so is this one if such a record arrived too late
// for it to notice.
func (s *Session) adoptFloor(now time.Time) error {
	if s.theirHello.Floor > s.t.floor(now) && s.t.mayHaveMissed(s.theirHello.Floor, s.synced) {
		if s.mergedUnnoticed() {
			return errSyncInvalidated
		}
		s.t.generation++
		s.generation = s.t.generation
	}
	s.t.noteFloor(now, s.theirHello.Floor)
	return nil
}

// mergedUnnoticed reports whether a record was merged that the other side may have seen removed,
// although neither side mentioned it to the other in this sync.
func (s *Session) mergedUnnoticed() (found bool) {
	s.t.tree.Ascend(func(e *entry) bool {
		if _, theirs := s.theirKeys[e.rec.Key]; e.rev > s.listedRev && !theirs && !e.rec.Removed {
			born, ok := s.t.rules.Created(e.rec)
			found = ok && born <= s.theirHello.Floor
		}
		return !found
	})
	return found
}
