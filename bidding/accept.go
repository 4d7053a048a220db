package bidding

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// MaxEpoch is the epoch of a batch slot whose task has completed. Every award has a lower epoch, so a completed slot never runs again.
// The value is the largest integer that every JSON reader represents exactly.
const MaxEpoch = 1<<53 - 1

// SlotView is what a bidder knows about an awarded slot. The bidder builds it after merging the award's records, while holding the lock
// that guards its records and its ledger.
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
	OwnerUnreachable bool // the owner is unreachable, but has not left the cluster

	// Rival is a node that recently called for bids on the same job and ranks above the auctioneer, or "" if there is none. It is set
	// only for jobs whose tasks must not run twice.
	Rival api.NodeID

	// DataElsewhere is the refusal to give if the slot is pinned to another node, which has its data. It is nil if
	// this node may run the slot.
	DataElsewhere *api.Refusal
	// NotPrepared is the refusal to give if this node lacks the image of the new instance, and nil otherwise. Until the image is here,
	// no instance of the slot is stopped on any node, and no task is preempted.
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
	Victims   []Victim     // the tasks to preempt before the new instance starts
	Refusal   *api.Refusal // why the slot was not accepted
}

// stopsHere reports whether this node must stop an old instance or preempt tasks before the new task can start.
func (v Verdict) stopsHere() bool { return v.StopFirst || len(v.Victims) > 0 }

// DecideAward decides whether the bidder accepts one slot of an award. The order of the checks is part of the protocol, because the
// auctioneer acts on the first reason for a refusal:
//
//   - Is this the latest award that the auctioneer has sent for the slot?
//   - Do both nodes have the same version of the job, and does it want the slot?
//   - Is the epoch higher than all that are known?
//   - Can this node run the task? This comes last, so that no instance is asked to stop for one
//     that no node could start.
//
// If the slot is accepted, the caller must store the slot's record and the job's record together before it responds. It must also hold
// the lock described at [SlotView] until the ledger includes the slot.
func DecideAward(award Award, slot AwardSlot, view SlotView, b Bidder) Verdict {
	if refusal := CheckWire(award.Wire); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	switch {
	case award.Seq < view.LastSeq:
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleAward, "award %d arrived after award %d", award.Seq, view.LastSeq)}
	case !view.SameJob:
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleJob, "has a different version of the job")}
	case !view.Wanted:
		return Verdict{Refusal: refuse(CodeNotWanted, RetryNever, "%s is no longer needed", taskName(view, slot))}
	}

	if verdict, decided := decideByEpoch(slot, view, b.ID); decided {
		return verdict
	}

	// This is a duplicate of a message that was refused. Another node may have the slot by now.
	if award.Seq == view.LastSeq {
		return Verdict{Refusal: refuseFor(time.Second, CodeStaleAward, "award %d was already answered", award.Seq)}
	}

	// Starting here would give the task empty or outdated data.
	if view.DataElsewhere != nil {
		return Verdict{Refusal: view.DataElsewhere}
	}

	// The owner may have accepted the slot without the auctioneer's knowledge.
	if view.Job.Frozen() && view.servedByOther(b.ID) && view.OwnerUnreachable {
		const format = "%s may still be running on %s, which is unreachable"
		return Verdict{Refusal: refuseFor(time.Second, CodeFrozen, format, taskName(view, slot), view.Owner.Short())}
	}
	if view.Rival != "" {
		const format = "%s is also scheduling %s and may have assigned it"
		return Verdict{Refusal: refuseFor(time.Second, CodeRival, format, view.Rival.Short(), taskName(view, slot))}
	}

	if refusal := b.whyIneligible(view.Job); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	v := decideByCapacity(slot, view, b)
	runsElsewhere := view.Job.StopFirst() && view.servedByOther(b.ID) && view.OwnerAlive
	switch {
	case !v.Accept:
		// Return the refusal for lack of capacity.
	case (v.stopsHere() || runsElsewhere) && view.NotPrepared != nil:
		// Stop nothing until the image is here: the pull may fail.
		return Verdict{Refusal: view.NotPrepared}
	case runsElsewhere:
		return Verdict{
			Refusal: refuseFor(time.Second, CodeAfterStop, "%s is running on %s and must stop first",
				taskName(view, slot), view.Owner.Short()),
		}
	}
	return v
}

// decideByEpoch decides the awards that the slot's history alone settles. It refuses a stale epoch and a slot that must not run again,
// and confirms an award that this node has already accepted. In all other cases decided is false, and [DecideAward] continues with its
// checks.
func decideByEpoch(slot AwardSlot, view SlotView, self api.NodeID) (v Verdict, decided bool) {
	// Container labels can show a later epoch than the record, for example after a lost disk.
	highestEpoch := view.LabelEpoch
	if view.Known {
		highestEpoch = max(highestEpoch, view.Epoch)
	}

	acceptedBefore := view.Known && view.Epoch == slot.Epoch && view.Owner == self && view.Served
	switch {
	case view.Complete:
		return Verdict{Refusal: refuse(CodeComplete, RetryNever, "%s is complete", taskName(view, slot))}, true
	case acceptedBefore && highestEpoch == slot.Epoch:
		return Verdict{Accept: true, Already: true}, true
	case slot.Epoch <= highestEpoch: // this includes an award without an epoch
		return Verdict{
			Refusal: refuseFor(time.Second, CodeStaleEpoch, "epoch %d of %s already exists, so the award of epoch %d is stale",
				highestEpoch, taskName(view, slot), slot.Epoch),
		}, true
	case slot.Epoch >= MaxEpoch:
		return Verdict{Refusal: refuse(CodeStaleEpoch, RetryNever, "no epoch above %d can be awarded", uint64(MaxEpoch-1))}, true
	case view.MayHaveRun:
		refusal := refuse(CodeMayHaveRun, RetryNever, "%s runs at most once and may already have run", taskName(view, slot))
		return Verdict{Refusal: refusal}, true
	}
	return Verdict{}, false
}

// decideByCapacity accepts the awarded slot if its task fits into the bidder's ledger. An existing instance of the slot on this node is
// not counted if it will be reused or stopped first. If the task does not fit, the award may allow stopping the old instance first, or
// preempting other tasks.
func decideByCapacity(slot AwardSlot, st SlotView, b Bidder) Verdict {
	claim := Claim{
		Job: st.Job.Name, Incarnation: st.Incarnation, Slot: slot.Slot, Epoch: slot.Epoch, Resources: st.Job.Resources, Ports: st.Job.Ports,
		MaxPerNode: b.MaxPerNode,
	}
	ledger := b.Ledger
	withoutOld := ledger.Without(claim.Job, claim.Incarnation, claim.Slot)
	verdictFor := func(l Ledger, stopFirst bool) Verdict {
		refusal := l.Fits(claim)
		return Verdict{Accept: refusal == nil, StopFirst: stopFirst && refusal == nil, Refusal: refusal}
	}

	switch {
	case st.CanKeep:
		return verdictFor(withoutOld, false)
	case st.RunsOldInstance && st.Job.StopFirst():
		return verdictFor(withoutOld, true)
	}

	// Try to fit the task next to everything that runs, without using capacity that is withheld for waiting tasks.
	beside := verdictFor(ledger, false)
	if kept := b.Kept.refusal(claim.Resources, ledger.Free(), slot.After); beside.Accept && kept != nil {
		beside = Verdict{Refusal: kept}
	}

	switch {
	case beside.Accept && !st.RunsOldInstance:
		return decideByMemoryUse(slot, b)
	case beside.Accept:
		// The task fits next to its old instance.
	case st.RunsOldInstance && slot.StopFirst:
		return verdictFor(withoutOld, true)
	case !st.RunsOldInstance && slot.MayPreempt && len(b.Kept.applicableTo(slot.After)) == 0:
		return decideByPreemption(claim, b, beside)
	}
	return beside
}

// decideByMemoryUse is the last check for a task whose reservation fits. It refuses the slot if the bidder's spare memory or headroom has
// dropped below the minimum in the award, so that the auctioneer can rank the bids again.
func decideByMemoryUse(slot AwardSlot, b Bidder) Verdict {
	switch {
	case slot.IfSpare > b.spareMemory():
		const format = "now has only %s of memory available, but the task needs %s"
		return Verdict{Refusal: refuseFor(time.Second, CodeOverfills, format, b.spareMemory(), slot.IfSpare)}
	case slot.IfHeadroom > b.Headroom():
		return Verdict{Refusal: refuseFor(time.Second, CodeOutbid, "has less free capacity than when it bid")}
	}
	return Verdict{Accept: true}
}

func taskName(st SlotView, slot AwardSlot) string {
	return api.TaskID{Job: st.Job.Name, Index: slot.Slot}.Slot()
}
