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

// awarderGap is the number of epochs that a node skips after taking over the awarding of an at-most-once job. The previous awarder may
// have recorded awards that it never sent and that no other node knows about. Those records must not override the record of a task that
// has run.
const awarderGap = 1000

// nextEpoch returns the epoch for a slot's next award, given its current assignment or nil.
func (au *Auctioneer) nextEpoch(j *record.Job, a *record.Assignment) uint64 {
	epoch := uint64(1)
	if a != nil {
		epoch += a.Epoch()
	}
	if j.Lifecycle().AtMostOnce && (a == nil || a.Auctioneer != au.cfg.ID) {
		// Skip past any epochs that previous awarders may have recorded without sending them.
		epoch += awarderGap * j.Awarder.After
	}
	return epoch
}

// AwardsOnce reports whether an award is for a job whose tasks run at most once, and if so returns the job's name.
func (au *Auctioneer) AwardsOnce(aw bidding.Award) (job string, once bool) {
	j, once := au.awardsOnce(aw)
	if !once {
		return "", false
	}
	return j.Spec.Name, true
}

func (au *Auctioneer) awardsOnce(aw bidding.Award) (*record.Job, bool) {
	job, err := record.Unmarshal(aw.Job)
	if err != nil {
		return nil, false
	}
	j := au.index.Jobs[strings.TrimPrefix(job.Key, record.JobPrefix)]
	return j, j.Lifecycle().AtMostOnce && j.Incarnation() == int64(job.Stamp.Major)
}

// NoteAward records the award of an at-most-once job before it is sent, by writing a record in the Awarded state for each slot. It
// returns the award with these records attached, and their keys. The caller must not send the award until the records are on
// [Peers.AwardDisks] disks, and must not send it at all after a refusal. Awards for other jobs are returned unchanged.
func (au *Auctioneer) NoteAward(recipient api.NodeID, award bidding.Award, now time.Time) (bidding.Award, []string, *api.Refusal) {
	j, once := au.awardsOnce(award)
	if !once {
		return award, nil, nil
	}

	slots := slices.Clone(award.Slots)
	keys := make([]string, len(award.Slots))
	for i, s := range slots {
		k, a := j.Slot(s.Slot), au.index.Slot(j.Slot(s.Slot))
		if a != nil && a.Epoch() >= s.Epoch && a.State != record.Awarded {
			return award, nil, &api.Refusal{
				Code: bidding.CodeStaleAward, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
				Reason: "the award was already decided",
			}
		}

		// A resent award already has its record.
		if a == nil || a.Epoch() < s.Epoch {
			note := &record.Assignment{
				State: record.Awarded, Hash: j.Hash, Auction: award.Auction, Auctioneer: au.cfg.ID,
				WinReason: reason.Cut(s.Won, 100), Key: k,
				Stamp: gossip.Stamp{Major: s.Epoch, Mid: string(recipient), Writer: string(au.writer)},
			}
			note.SetAuctionReason(reason.Stored(s.Reason, reason.Kind(s.ReasonCode)))
			au.table.put(note.Record, now)
		}

		r, err := au.index.Slot(k).Record(now)
		if err != nil {
			return award, nil, malformed(err)
		}
		slots[i].Record, keys[i] = record.Marshal(r), k.Record()
	}

	award.Slots = slots
	return award, keys, nil
}

// outcomeOnce returns the outcome of awarding an at-most-once slot, based on the slot's newest known record. As long as that record is
// only the auctioneer's own announcement of the award, the slot is neither accepted nor free to be awarded again.
func (au *Auctioneer) outcomeOnce(bidder api.NodeID, k record.SlotKey, s bidding.AwardSlot, refusal *api.Refusal) bidding.Outcome {
	o := bidding.Outcome{Slot: s.Slot, Refusal: refusal, Epoch: s.Epoch}
	if a := au.index.Slot(k); a != nil {
		o.Epoch, o.Unserved = max(a.Epoch(), s.Epoch), a.Declined
		o.Accepted = a.Epoch() == s.Epoch && a.Owner() == bidder && a.Accepted()
	}
	return o
}
