package record

// This file makes the changes of a majority win over those of a minority. The package comment describes the rule.

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// A precedence counts the changes to a record that were made with a majority. It begins at the incarnation number, so that it keeps
// rising after the table has dropped a tombstone.
type precedence uint64

const (
	// noPrecedence is that of a record from 0.9.0 or a backup. Only its stamp orders it.
	noPrecedence precedence = 0
	// lowestPrecedence is that of a record which a minority has created without knowing any record of that name.
	lowestPrecedence precedence = 1
)

// mid returns the precedence as the Mid of a stamp. It sorts by value, and before [RemovedMid].
func (p precedence) mid() string { return fmt.Sprintf("%016x", uint64(p)) }

func precedenceOf(s gossip.Stamp) precedence {
	digits := strings.Replace(s.Mid, RemovedMid, "", 1)
	number, err := strconv.ParseUint(digits, 16, 64)
	if err != nil {
		return noPrecedence
	}
	return precedence(number)
}

// nextMid returns the Mid for a user's change that has the stamp next. Old is the stamp of the last change, or zero.
func nextMid(old, next gossip.Stamp, isRemoval, sawMajority bool) string {
	known := cmp.Or(precedenceOf(old), precedence(old.Major), lowestPrecedence)
	if sawMajority {
		raised := max(known+1, precedence(next.Major))
		if isRemoval {
			return RemovedMid + raised.mid()
		}
		return raised.mid()
	}

	// This removal wins over all writes that know no more than it does, and loses to the majority's next change.
	if isRemoval {
		return known.mid() + RemovedMid
	}

	// A precedence would make an update win over a majority's change that 0.9.0 has stored, whose removals do not show what they replaced.
	updatesOlderRecord := precedenceOf(old) == noPrecedence && next.Major == old.Major
	if updatesOlderRecord || old.Mid == RemovedMid {
		return next.Mid
	}
	return known.mid()
}

// outranks reports whether the change with stamp s must prevail over the other one, even if that has a later incarnation.
func outranks(s, other gossip.Stamp) bool {
	rival := precedenceOf(other)
	if rival == noPrecedence || strings.HasPrefix(other.Mid, RemovedMid) {
		return false
	}

	// The creator may lack the tombstone only because it has expired.
	if rival == lowestPrecedence && strings.Contains(s.Mid, RemovedMid) {
		return false
	}
	return precedenceOf(s) > rival
}

// SetPrecedence completes the stamp of a user's change to a record of a kind with [Traits.HasPrecedence]. The old value may be nil.
func SetPrecedence(r *gossip.Record, old Value, sawMajority bool) {
	if !traitsOf(r.Key).HasPrecedence {
		return
	}

	var last gossip.Stamp
	if old != nil {
		last = *old.stamp()
	}
	r.Stamp.Mid = nextMid(last, r.Stamp, r.Removed, sawMajority)
}

// Reinstate returns the old value as the successor of r, if r replaces it although it has a lower precedence. The old value may be nil.
func (w Writer) Reinstate(old Value, r gossip.Record, now time.Time) (successor gossip.Record, isNeeded bool) {
	if old == nil || !traitsOf(r.Key).HasPrecedence {
		return gossip.Record{}, false
	}
	if last := *old.stamp(); r.Stamp.Major <= last.Major || !outranks(last, r.Stamp) {
		return gossip.Record{}, false
	}

	successor, err := old.Record(now)
	successor.Stamp.Major = r.Stamp.Major + 1
	successor.Stamp.Writer = AutoWriter + string(w)
	return successor, err == nil
}

// SetPrecedence completes the stamp of a user's change to a job. The old version may be nil.
func (j *Job) SetPrecedence(old *Job, sawMajority bool) {
	var last gossip.Stamp
	if old != nil {
		last = old.precedenceStamp()
	}
	j.Stamp.Mid = nextMid(last, j.Stamp, j.Removed, sawMajority)
}

// precedenceStamp returns the stamp that has the job's precedence. A scheduled run has that of the user's change on which it is based.
func (j *Job) precedenceStamp() gossip.Stamp {
	if precedenceOf(j.Stamp) > precedenceOf(j.UserStamp()) {
		return j.Stamp
	}
	return j.UserStamp()
}

// Outranks reports whether this version has a majority's change that the other version lacks. This version may be nil.
func (j *Job) Outranks(other *Job) bool {
	return j != nil && outranks(j.precedenceStamp(), other.precedenceStamp())
}

// ReinstateJob returns the lost version of a job as the successor of the winner, which it outranks.
func (w Writer) ReinstateJob(lost, winner *Job) *Job {
	next := *lost
	next.Timer = Timer{}
	next.Stamp = gossip.Stamp{
		Major:  winner.Stamp.Major,
		Mid:    max(lost.Stamp.Mid, precedenceOf(lost.precedenceStamp()).mid()),
		Minor:  lost.Version(),
		Writer: AutoWriter + string(w),
	}

	// The table has dropped the slots of the lost incarnation. The winner's tasks are updated instead, if they can be.
	lifecycle := lost.Lifecycle()
	isBatch := lifecycle.Batch || winner.Lifecycle().Batch
	if lost.Removed || !isBatch && !winner.Removed {
		return &next
	}

	runContinues := len(lost.Spec.Differs(winner.Spec)) == 0 || winner.KeepsRun(&lost.Spec)
	if winner.Removed || !runContinues {
		next.Stamp.Major++
		next.Timer.AwaitsFirstRun = lifecycle.Scheduled
		next.Stopped = lost.Stopped || lifecycle.HasOneRun() // its tasks may have completed already
		return &next
	}

	// The winner's run continues.
	next.Hash = winner.Hash
	next.Awarder = winner.Awarder
	if lifecycle.Scheduled {
		next.Timer = winner.Timer
		next.Timer.BasedOn = gossip.Stamp{} // it refers to the version that this one replaces
	}
	return &next
}
