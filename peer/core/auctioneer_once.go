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

// awarderGap is the number of epochs that a node skips after taking over the awarding of an at-most-once job. The
// previous awarder may have recorded awards that it never sent and that no other node knows about. Those records must not
// override the record of a task that has run.
const awarderGap = 1000

// nextEpoch returns the number for the next attempt to run a task. The assignment is nil if there has been no attempt
// yet.
func (au *Auctioneer) nextEpoch(job *record.Job, assignment *record.Assignment) uint64 {
	epoch := uint64(1)
	if assignment != nil {
		epoch = assignment.Epoch() + 1
	}

	awardedByThisNode := assignment != nil && assignment.Auctioneer == au.cfg.ID
	if job.Lifecycle().AtMostOnce && !awardedByThisNode {
		// Nodes that scheduled this job before may have recorded attempts without sending them. Skip those numbers.
		previousAwarders := job.Awarder.Predecessors
		return epoch + awarderGap*previousAwarders
	}
	return epoch
}

// IsAtMostOnceAward reports whether an award is for a job whose tasks run at most once, and if so returns the job's name.
func (au *Auctioneer) IsAtMostOnceAward(award bidding.Award) (job string, once bool) {
	j, once := au.atMostOnceJob(award)
	if !once {
		return "", false
	}
	return j.Spec.Name, true
}

// atMostOnceJob looks up the award's job, and reports whether its tasks run at most once. The result is false if the award is
// for another incarnation of the job.
func (au *Auctioneer) atMostOnceJob(award bidding.Award) (*record.Job, bool) {
	job, err := record.Unmarshal(award.Job)
	if err != nil {
		return nil, false
	}
	j := au.index.Job(strings.TrimPrefix(job.Key, record.JobPrefix))
	return j, j.Lifecycle().AtMostOnce && j.Incarnation() == int64(job.Stamp.Major)
}

// NoteAward records which node is being offered the tasks of a job that runs at most once. It returns the award with the
// new records attached, and the records' keys. Awards for other jobs are returned unchanged.
//
// The caller must wait until the records are on [Peers.LeastAwardDisks] disks before it sends the award. After a refusal, the
// award must not be sent.
func (au *Auctioneer) NoteAward(
	recipient api.NodeID, award bidding.Award, now time.Time,
) (bidding.Award, []string, *api.Refusal) {
	job, atMostOnce := au.atMostOnceJob(award)
	if !atMostOnce {
		return award, nil, nil
	}

	isRerun := func(slot bidding.AwardSlot) bool { return au.index.Slot(job.Slot(slot.Slot)).Reruns() > 0 }
	mayHaveSuccessor := job.Lifecycle().Scheduled || slices.ContainsFunc(award.Slots, isRerun)
	if mayHaveSuccessor && au.mayMissSuccessor(now) {
		return award, nil, temporaryRefusal(bidding.CodeWithdrawn, time.Second, "the node is still syncing with the cluster")
	}

	slots := slices.Clone(award.Slots)
	keys := make([]string, len(award.Slots))
	for i, slot := range slots {
		key := job.Slot(slot.Slot)
		existing := au.index.Slot(key)

		// A resent award already has its record.
		recorded := existing != nil && existing.Epoch() >= slot.Epoch
		if recorded && existing.State != record.Awarded {
			return award, nil, temporaryRefusal(bidding.CodeStaleAward, time.Second, "the task was already accepted or declined")
		}
		if !recorded {
			pending := au.pendingAssignment(job, slot, award.Auction, recipient)
			au.table.put(pending.Record, now)
		}

		slotRecord, err := au.index.Slot(key).Record(now)
		if err != nil {
			return award, nil, malformed(err)
		}
		slots[i].Record = record.Marshal(slotRecord)
		keys[i] = key.TableKey()
	}

	award.Slots = slots
	return award, keys, nil
}

// mayMissSuccessor reports whether this node has yet to sync with a member that it reaches again. Another node may have replaced it as
// the awarder of a scheduled job or a rerun, and started the same task.
func (au *Auctioneer) mayMissSuccessor(now time.Time) bool {
	w := au.view(now)
	for id, node := range w.Nodes {
		if id != w.Self && node.IsMember() && node.Unsynced && !node.GossipOnly {
			return true
		}
	}
	return !w.IsCaughtUp()
}

// pendingAssignment builds the record which shows that a task has been offered to a node that has not accepted or
// declined it yet.
func (au *Auctioneer) pendingAssignment(
	job *record.Job, slot bidding.AwardSlot, auctionID string, recipient api.NodeID,
) *record.Assignment {
	assignment := &record.Assignment{
		State:      record.Awarded,
		Hash:       job.Hash,
		AuctionID:  auctionID,
		Auctioneer: au.cfg.ID,
		WinReason:  reason.Cut(slot.WinReason, maxWinReasonLength),
		Key:        job.Slot(slot.Slot),
		Stamp:      gossip.Stamp{Mid: string(recipient), Writer: string(au.writer)},
	}
	assignment.SetEpoch(slot.Epoch, au.index.Slot(assignment.Key))
	assignment.SetAuctionReason(reason.Stored(slot.Reason, reason.Kind(slot.ReasonCode)))
	return assignment
}

// atMostOnceOutcome determines whether the bidder accepted a task that must run at most once. The task's newest record
// decides. Until the bidder has recorded its decision, the task is neither accepted nor free to be offered to another
// node.
func (au *Auctioneer) atMostOnceOutcome(
	bidder api.NodeID, key record.SlotKey, awarded bidding.AwardSlot, refusal *api.Refusal,
) bidding.Outcome {
	outcome := bidding.Outcome{Slot: awarded.Slot, Refusal: refusal, Epoch: awarded.Epoch}
	assignment := au.index.Slot(key)
	if assignment == nil {
		return outcome
	}

	matchesAward := assignment.Epoch() == awarded.Epoch && assignment.Owner() == bidder
	outcome.Accepted = matchesAward && assignment.Accepted()
	outcome.Unserved = assignment.Declined
	outcome.Epoch = max(assignment.Epoch(), awarded.Epoch)
	return outcome
}
