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

// awarderGap is how many epochs a node skips when it has become the awarder of a job that runs at most once. The previous awarder may
// have noted awards that it never sent and that nobody has heard of. Those must not win over the record of a task that has run.
const awarderGap = 1000

// nextEpoch returns the epoch for the next award of a slot of j. A is the record of the slot, or nil.
func (au *Auctioneer) nextEpoch(j *record.Job, a *record.Assignment) uint64 {
	epoch := uint64(1)
	if a != nil {
		epoch += a.Epoch()
	}
	if j.Lifecycle().AtMostOnce && (a == nil || a.Auctioneer != au.cfg.ID) {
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

// NoteAward records an award before it is sent to the node to, if its job runs each task at most once: it writes a note, a slot record in
// the state Awarded, for each slot. It returns the award with these notes, and their keys. The award must not be sent before the notes
// are on as many disks as [Peers.AwardDisks] says, and not at all if there is a refusal. Awards of other jobs are returned unchanged.
func (au *Auctioneer) NoteAward(to api.NodeID, aw bidding.Award, now time.Time) (bidding.Award, []string, *api.Refusal) {
	j, once := au.awardsOnce(aw)
	if !once {
		return aw, nil, nil
	}

	slots := slices.Clone(aw.Slots)
	keys := make([]string, len(aw.Slots))
	for i, s := range slots {
		k, a := j.Slot(s.Slot), au.index.Slot(j.Slot(s.Slot))
		if a != nil && a.Epoch() >= s.Epoch && a.State != record.Awarded {
			return aw, nil, &api.Refusal{
				Code: bidding.CodeStaleAward, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
				Reason: "the award was already decided",
			}
		}

		if a == nil || a.Epoch() < s.Epoch {
			note := &record.Assignment{
				State: record.Awarded, Hash: j.Hash, Auction: aw.Auction, Auctioneer: au.cfg.ID, WinReason: reason.Cut(s.Won, 100), Key: k,
				Stamp: gossip.Stamp{Major: s.Epoch, Mid: string(to), Writer: string(au.writer)},
			}
			note.SetAuctionReason(reason.Stored(s.Reason, reason.Kind(s.ReasonCode)))
			au.table.put(note.Record, now)
		}

		r, err := au.index.Slot(k).Record(now)
		if err != nil {
			return aw, nil, malformed(err)
		}
		slots[i].Record, keys[i] = record.Marshal(r), k.Record()
	}

	aw.Slots = slots
	return aw, keys, nil
}

// outcomeOnce returns what came of the award of a slot that runs at most once, by the newest record of the slot that is known here. While
// that is only the awarder's own note of the award, the slot is neither accepted nor unserved.
func (au *Auctioneer) outcomeOnce(from api.NodeID, k record.SlotKey, s bidding.AwardSlot, refusal *api.Refusal) bidding.Outcome {
	o := bidding.Outcome{Slot: s.Slot, Refusal: refusal, Epoch: s.Epoch}
	if a := au.index.Slot(k); a != nil {
		o.Epoch, o.Unserved = max(a.Epoch(), s.Epoch), a.Declined
		o.Accepted = a.Epoch() == s.Epoch && a.Owner() == from && a.Accepted()
	}
	return o
}
