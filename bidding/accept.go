package bidding

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// MaxEpoch is the epoch of a batch slot whose task is done. No award has it or a higher
// one, so such a slot never runs again. It is the greatest integer that every JSON reader
// keeps exactly.
const MaxEpoch = 1<<53 - 1

// SlotView is what a bidder knows of an awarded slot. It is read under the lock that guards
// the bidder's records and its ledger, after the records of the award were merged.
type SlotView struct {
	Job         api.Job // as in the bidder's own record of the job
	Incarnation int64   // the job's incarnation
	// SameJob reports whether the award and the bidder have the same version of the job.
	SameJob bool
	// Wanted reports whether the job wants the slot: it was neither stopped nor removed, and has that many slots.
	Wanted bool
	// LastSeq is the highest [Award.Seq] that the bidder had received for this slot from this boot of the
	// auctioneer, as [LatestSeq.Note] returns it. It is 0 if there was none.
	LastSeq uint64

	// The fields from Known to OwnerUnreachable come from the slot's record. They are zero if there is none.
	Known            bool // the bidder has a record of the slot
	Epoch            uint64
	Owner            api.NodeID
	Served           bool // the task runs or is starting, unless its owner is dead
	Complete         bool
	MayHaveRun       bool // the task must run at most once, and may have run
	OwnerAlive       bool // the slot's owner is alive, as this node sees it
	OwnerUnreachable bool // the owner is out of reach, but has not left the cluster

	// Rival is another node that has called for bids on the job lately, and that ranks
	// above the auctioneer; "" if there is none. It is set only for jobs whose tasks must
	// not run twice.
	Rival api.NodeID

	// DataElsewhere is the refusal to give if the slot is pinned to another node, which has its data. It is nil if
	// this node may run the slot.
	DataElsewhere *api.Refusal
	// NotPrepared is the refusal to give if this node lacks the image of the new instance. Until it has the image,
	// no running instance of the slot is stopped, here or elsewhere, and no victim. It is nil if the image is here.
	NotPrepared *api.Refusal

	// The remaining fields describe this node's containers of the slot.
	LabelEpoch      uint64 // the highest epoch in the containers' labels; 0 if there are none
	RunsOldInstance bool   // one of the containers has not exited
	CanKeep         bool   // one of the containers runs and is up to date, so it can serve as the new instance
}

// servedByOther reports whether the slot's record says that a node other than self runs or starts the task.
func (st SlotView) servedByOther(self api.NodeID) bool {
	return st.Known && st.Served && st.Owner != self
}

// Verdict is a bidder's decision about one awarded slot.
type Verdict struct {
	Accept    bool
	Already   bool         // the node has accepted this epoch before, so there is nothing to store
	StopFirst bool         // the old instance on this node must be gone before the new one starts
	Victims   []Victim     // the tasks that must be gone before it starts
	Refusal   *api.Refusal // why it was not accepted
}

// stopsHere reports whether the node has to stop something for the slot.
func (v Verdict) stopsHere() bool { return v.StopFirst || len(v.Victims) > 0 }

// Consider decides about one slot of an award. The order of the checks is part of the
// protocol, since the auctioneer acts on the first reason:
//
//   - Is this the latest award that the auctioneer has sent for the slot?
//   - Do both nodes have the same version of the job, and does it want the slot?
//   - Is the epoch higher than all that are known?
//   - Can this node run the task? This comes last, so that no instance is asked to stop for one
//     that no node could start.
//
// If the verdict is to accept, the caller stores the slot's record and the job's together.
// It does so before it answers, and holds the lock of [SlotView] until the ledger counts
// the slot.
func Consider(aw Award, slot AwardSlot, st SlotView, b Bidder) Verdict {
	if refusal := CheckWire(aw.Wire); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	switch {
	case aw.Seq < st.LastSeq:
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleAward, "award %d arrived after award %d", aw.Seq, st.LastSeq)}
	case !st.SameJob:
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleJob, "has a different version of the job")}
	case !st.Wanted:
		return Verdict{Refusal: refuse(CodeNotWanted, RetryNever, "%s is no longer needed", taskName(st, slot))}
	}

	if verdict, decided := decideByEpoch(slot, st, b.ID); decided {
		return verdict
	}
	if aw.Seq == st.LastSeq { // it was refused before, and the slot may be another node's by now
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleAward, "award %d was already answered", aw.Seq)}
	}

	// Starting here would give the task empty or outdated data.
	if st.DataElsewhere != nil {
		return Verdict{Refusal: st.DataElsewhere}
	}

	// The owner may have accepted the slot without the auctioneer's knowledge.
	if st.Job.Frozen() && st.servedByOther(b.ID) && st.OwnerUnreachable {
		const format = "%s may still be running on %s, which is unreachable"
		return Verdict{Refusal: refuseFor(time.Second, CodeFrozen, format, taskName(st, slot), st.Owner.Short())}
	}
	if st.Rival != "" {
		const format = "%s is also scheduling %s and may have assigned it"
		return Verdict{Refusal: refuseFor(time.Second, CodeRival, format, st.Rival.Short(), taskName(st, slot))}
	}

	if refusal := b.whyNot(st.Job); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	v := decideByCapacity(slot, st, b)
	runsElsewhere := st.Job.StopFirst() && st.servedByOther(b.ID) && st.OwnerAlive
	switch {
	case !v.Accept:
	case (v.stopsHere() || runsElsewhere) && st.NotPrepared != nil:
		// Stop nothing until the image is here: the pull may fail.
		return Verdict{Refusal: st.NotPrepared}
	case runsElsewhere:
		return Verdict{
			Refusal: refuseFor(time.Second, CodeAfterStop, "%s is running on %s and must stop first", taskName(st, slot), st.Owner.Short()),
		}
	}
	return v
}

// decideByEpoch decides awards whose epoch is not above all known epochs of the slot, and awards of a slot that
// must not run again. decided is false if the other checks of [Consider] have to decide.
func decideByEpoch(slot AwardSlot, st SlotView, self api.NodeID) (v Verdict, decided bool) {
	highestEpoch := st.LabelEpoch
	if st.Known {
		highestEpoch = max(highestEpoch, st.Epoch)
	}

	acceptedBefore := st.Known && st.Epoch == slot.Epoch && st.Owner == self && st.Served
	switch {
	case st.Complete:
		return Verdict{Refusal: refuse(CodeComplete, RetryNever, "%s is complete", taskName(st, slot))}, true
	case acceptedBefore && highestEpoch == slot.Epoch:
		return Verdict{Accept: true, Already: true}, true
	case slot.Epoch <= highestEpoch: // this includes an award without an epoch
		return Verdict{
			Refusal: refuseFor(time.Second, CodeStaleEpoch, "epoch %d of %s already exists, so the award of epoch %d is stale",
				highestEpoch, taskName(st, slot), slot.Epoch),
		}, true
	case slot.Epoch >= MaxEpoch:
		return Verdict{Refusal: refuse(CodeStaleEpoch, RetryNever, "no epoch above %d can be awarded", uint64(MaxEpoch-1))}, true
	case st.MayHaveRun:
		refusal := refuse(CodeMayHaveRun, RetryNever, "%s runs at most once and may already have run", taskName(st, slot))
		return Verdict{Refusal: refusal}, true
	}
	return Verdict{}, false
}

// decideByCapacity checks that the slot fits into the ledger. The node's own instance of the slot
// does not count if it is kept as the new one, or stops before the new one starts.
func decideByCapacity(slot AwardSlot, st SlotView, b Bidder) Verdict {
	claim := Claim{
		Job: st.Job.Name, Incarnation: st.Incarnation, Slot: slot.Slot, Epoch: slot.Epoch, Resources: st.Job.Resources, Ports: st.Job.Ports,
		MaxPerNode: b.MaxPerNode,
	}
	ledger := b.Ledger
	without := ledger.Without(claim.Job, claim.Incarnation, claim.Slot)
	try := func(l Ledger, stopFirst bool) Verdict {
		refusal := l.Fits(claim)
		return Verdict{Accept: refusal == nil, StopFirst: stopFirst && refusal == nil, Refusal: refusal}
	}

	switch {
	case st.CanKeep:
		return try(without, false)
	case st.RunsOldInstance && st.Job.StopFirst():
		return try(without, true)
	}

	beside := try(ledger, false)
	if kept := b.Kept.refusal(claim.Resources, ledger.Free(), slot.After); beside.Accept && kept != nil {
		beside = Verdict{Refusal: kept}
	}

	switch {
	case beside.Accept && !st.RunsOldInstance:
		return decideByUse(slot, b)
	case beside.Accept:
	case st.RunsOldInstance && slot.StopFirst:
		return try(without, true)
	case !st.RunsOldInstance && slot.MayPreempt && len(b.Kept.against(slot.After)) == 0:
		return decideByVictims(claim, b, beside)
	}
	return beside
}

// decideByUse accepts a slot for which b has room, unless b no longer has what the award relies on.
func decideByUse(slot AwardSlot, b Bidder) Verdict {
	switch {
	case slot.IfSpare > b.spare():
		const format = "now has only %s of memory available, but the task needs %s"
		return Verdict{Refusal: refuseFor(time.Second, CodeOverfills, format, b.spare(), slot.IfSpare)}
	case slot.IfHeadroom > b.Headroom():
		return Verdict{Refusal: refuseFor(time.Second, CodeOutbid, "has less free capacity than when it bid")}
	}
	return Verdict{Accept: true}
}

func taskName(st SlotView, slot AwardSlot) string {
	return api.TaskID{Job: st.Job.Name, Index: slot.Slot}.Slot()
}
