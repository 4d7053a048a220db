package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// heirGap is how many epochs a node skips when it has taken a job over. The node before it may
// have noted awards that it never sent and that nobody has heard of. Those must not win over
// the record of a task that has run.
const heirGap = 1000

// nextEpoch returns the epoch of the next award of a slot. Its record is a, or nil.
func (c *Core) nextEpoch(j *record.Job, a *record.Assignment) uint64 {
	epoch := uint64(1)
	if a != nil {
		epoch += a.Epoch()
	}
	if j.Lifecycle().AtMostOnce && (a == nil || a.Auctioneer != c.cfg.ID) {
		epoch += heirGap * j.Awarder.After
	}
	return epoch
}

// AwardsOnce returns the name of the job of an award, and whether its tasks run at most once.
func (c *Core) AwardsOnce(aw bidding.Award) (job string, once bool) {
	j, once := c.awardsOnce(aw)
	if !once {
		return "", false
	}
	return j.Spec.Name, true
}

func (c *Core) awardsOnce(aw bidding.Award) (*record.Job, bool) {
	job, err := record.Unmarshal(aw.Job)
	if err != nil {
		return nil, false
	}
	j := c.index.Jobs[strings.TrimPrefix(job.Key, record.JobPrefix)]
	return j, j.Lifecycle().AtMostOnce && j.Incarnation() == int64(job.Stamp.Major)
}

// NoteAward writes the notes of an award that is about to be sent to a node, if its slots run
// at most once. It returns the award with the notes, and their keys: the award must not be sent
// before they are on enough disks, see Disks. A refusal says why the award must not be sent at
// all. A node that knows of another attempt refuses the award.
func (c *Core) NoteAward(to api.NodeID, aw bidding.Award, now time.Time) (bidding.Award, []string, *api.Refusal) {
	j, once := c.awardsOnce(aw)
	if !once {
		return aw, nil, nil
	}
	slots, keys := slices.Clone(aw.Slots), make([]string, len(aw.Slots))
	for i, s := range slots {
		k, a := j.Slot(s.Slot), c.index.Slot(j.Slot(s.Slot))
		if a != nil && a.Epoch() >= s.Epoch && a.State != record.Awarded {
			return aw, nil, &api.Refusal{Code: bidding.CodeStaleAward, Retry: bidding.RetryAfter, After: api.Duration(time.Second), Reason: "the award was decided meanwhile"}
		}
		if a == nil || a.Epoch() < s.Epoch {
			note := &record.Assignment{
				State: record.Awarded, Hash: j.Hash, Auction: aw.Auction, Auctioneer: c.cfg.ID, AuctionReason: s.Reason, WinReason: reason.Cut(s.Won, 100), Key: k,
				Stamp: gossip.Stamp{Major: s.Epoch, Mid: string(to), Writer: string(c.writer)},
			}
			c.put(note.Record, now)
		}
		r, err := c.index.Slot(k).Record(now)
		if err != nil {
			return aw, nil, malformed(err)
		}
		slots[i].Record, keys[i] = record.Marshal(r), k.Record()
	}
	aw.Slots = slots
	return aw, keys, nil
}

// outcomeOnce says what came of the award of a slot that runs at most once, by the newest record of
// the slot that is known here. While that is only the note, the outcome is not known.
func (c *Core) outcomeOnce(from api.NodeID, k record.SlotKey, s bidding.AwardSlot, refusal *api.Refusal) bidding.Outcome {
	o := bidding.Outcome{Slot: s.Slot, Refusal: refusal, Epoch: s.Epoch}
	if a := c.index.Slot(k); a != nil {
		o.Epoch, o.Unserved = max(a.Epoch(), s.Epoch), a.Declined
		o.Accepted = a.Epoch() == s.Epoch && a.Owner() == from && a.Accepted()
	}
	return o
}

// decline returns the record by which this node refuses a noted award, unless it has decided about
// the award before. It has started nothing for that award.
func (c *Core) decline(k record.SlotKey, epoch uint64, why string, now time.Time) (gossip.Record, bool) {
	a := c.index.Slot(k)
	if a == nil || a.State != record.Awarded || a.Owner() != c.cfg.ID || a.Epoch() != epoch {
		return gossip.Record{}, false
	}
	no := *a
	no.State, no.Declined, no.Reason, no.FinishedAt = api.Stopped, true, reason.Cut(why, 200), now
	no.Stamp = c.writer.Next(a.Stamp)
	r, err := no.Record(now)
	if err != nil {
		return r, false
	}
	c.note(r, now)
	return r, true
}
