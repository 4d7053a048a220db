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
	// Frozen reports whether the task must not be replaced while its node is unreachable.
	Frozen bool
	// LastSeq is the highest [Award.Seq] that the bidder had received for this slot from this boot of the
	// auctioneer, as [LatestSeq.Note] returns it. It is 0 if there was none.
	LastSeq uint64

	// The fields from HasRecord to OwnerUnreachable come from the slot's record. They are zero if there is none.
	HasRecord        bool // the bidder has a record of the slot
	Epoch            uint64
	Owner            api.NodeID
	Served           bool // the task runs or is starting, unless its owner is dead
	Complete         bool
	MayHaveRun       bool // the task must run at most once, and may have run
	OwnerAlive       bool // the slot's owner is alive, as this node sees it
	OwnerUnreachable bool // the owner is unreachable, but has not left the cluster

	// Rival is the name of a node that recently called for bids on the same job and ranks above the auctioneer, or "" if there is none.
	// It is set only for jobs whose tasks must not run twice.
	Rival string
	// RivalFor is how much longer an award of that node can be unknown.
	RivalFor time.Duration

	// DataElsewhere is the refusal to give if the slot is pinned to another node, which has its data. It is nil if
	// this node may run the slot.
	DataElsewhere *api.Refusal
	// NotPrepared is the refusal to give if this node lacks the image of the new instance, and nil otherwise. Until the image is here,
	// no instance of the slot is stopped on any node, and no task is preempted.
	NotPrepared *api.Refusal

	// The remaining fields describe this node's containers of the slot.
	LabelEpoch        uint64 // the highest epoch in the containers' labels; 0 if there are none
	RunsOldInstance   bool   // one of the containers has not exited
	CanReuseContainer bool   // one of the containers runs and is up to date, so it can serve as the new instance
}

// servedByOther reports whether the slot's record says that a node other than self runs or starts the task.
func (v SlotView) servedByOther(self api.NodeID) bool {
	return v.HasRecord && v.Served && v.Owner != self
}

// highestEpoch returns the highest epoch in the slot's record and in the labels of its containers. The labels can be
// ahead of the record, for example after a lost disk.
func (v SlotView) highestEpoch() uint64 {
	if !v.HasRecord {
		return v.LabelEpoch
	}
	return max(v.LabelEpoch, v.Epoch)
}

// alreadyAccepted reports whether this node serves the slot under the given epoch, and knows of no later epoch.
func (v SlotView) alreadyAccepted(epoch uint64, self api.NodeID) bool {
	servedHere := v.HasRecord && v.Served && v.Owner == self
	return servedHere && v.Epoch == epoch && v.highestEpoch() == epoch
}

// Verdict is a bidder's decision about one awarded slot.
type Verdict struct {
	Accept          bool
	AlreadyAccepted bool         // the node has accepted this epoch before, so there is nothing to store
	StopFirst       bool         // the old instance on this node must be gone before the new one starts
	AtNodeLimit     bool         // the job's limit per node is the reason for StopFirst
	Victims         []Victim     // the tasks to preempt before the new instance starts
	Refusal         *api.Refusal // why the slot was not accepted

	Interrupted []Claim // those of [Bidder.Finishing] that have to stop for the task
}

// stopsHere reports whether this node must stop an old instance or preempt tasks before the new task can start.
func (v Verdict) stopsHere() bool { return v.StopFirst || len(v.Victims) > 0 }

// DecideAward decides whether this node accepts a task that it has won in an auction. The order of the checks is part of
// the protocol, because the sender acts on the first reason for a refusal.
//
// If the slot is accepted, the caller must store the slot's record and the job's record together before it responds.
// It must also hold the lock described at [SlotView] until the ledger includes the slot.
func DecideAward(award Award, slot AwardSlot, view SlotView, b Bidder) Verdict {
	if refusal := CheckWire(award.Wire); refusal != nil {
		return Verdict{Refusal: refusal}
	}
	if refusal := checkAwardCurrent(award, slot, view); refusal != nil {
		return Verdict{Refusal: refusal}
	}
	if view.Complete {
		return Verdict{Refusal: refuse(CodeComplete, RetryNever, "%s is complete", taskName(view, slot))}
	}

	if view.alreadyAccepted(slot.Epoch, b.ID) {
		return Verdict{Accept: true, AlreadyAccepted: true}
	}
	if refusal := checkNewAttempt(slot, view); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	// This is a duplicate of a message that was refused. Another node may have the slot by now.
	if award.Seq == view.LastSeq {
		return Verdict{Refusal: refuseTemporarily(time.Second, CodeStaleAward, "assignment request %d was already answered", award.Seq)}
	}

	if refusal := checkOtherNodes(slot, view, b.ID); refusal != nil {
		return Verdict{Refusal: refusal}
	}
	if refusal := b.whyIneligible(view.Job); refusal != nil {
		return Verdict{Refusal: refusal}
	}

	verdict := decideByCapacity(slot, view, b)
	if !verdict.Accept {
		return verdict
	}

	// This comes last, so that no instance is asked to stop for a task that this node could not start.
	if refusal := checkRequiredStops(verdict, slot, view, b.ID); refusal != nil {
		return Verdict{Refusal: refusal}
	}
	return verdict
}

// checkAwardCurrent returns a refusal if the award, the message that assigns a task to this node, is out of date. A later
// award may have overtaken it, or the job may have changed.
func checkAwardCurrent(award Award, slot AwardSlot, view SlotView) *api.Refusal {
	if award.Seq < view.LastSeq {
		const format = "assignment request %d arrived after the newer request %d"
		return refuseTemporarily(time.Second, CodeStaleAward, format, award.Seq, view.LastSeq)
	}
	if !view.SameJob {
		return refuseTemporarily(time.Second, CodeStaleJob, "has a different version of the job")
	}
	if !view.Wanted {
		return refuse(CodeNotWanted, RetryNever, "%s is no longer needed", taskName(view, slot))
	}
	return nil
}

// checkNewAttempt returns a refusal if a new attempt to run the task must not start. Each attempt has a number, its epoch,
// which must exceed all earlier ones.
func checkNewAttempt(slot AwardSlot, view SlotView) *api.Refusal {
	highestEpoch := view.highestEpoch()
	if slot.Epoch <= highestEpoch { // this includes an award without an epoch
		const format = "attempt %d of task %s already exists, so attempt %d is out of date"
		return refuseTemporarily(time.Second, CodeStaleEpoch, format, highestEpoch, taskName(view, slot), slot.Epoch)
	}
	if slot.Epoch >= MaxEpoch {
		return refuse(CodeStaleEpoch, RetryNever, "the task has reached the limit of %d attempts", uint64(MaxEpoch-1))
	}
	if view.MayHaveRun {
		return refuse(CodeMayHaveRun, RetryNever, "%s runs at most once and may already have run", taskName(view, slot))
	}
	return nil
}

// checkOtherNodes returns a refusal if starting the task here would conflict with another node. That node may have the
// task's data, may still run the task, or may be scheduling it too.
func checkOtherNodes(slot AwardSlot, view SlotView, self api.NodeID) *api.Refusal {
	// Starting here would give the task empty or outdated data.
	if view.DataElsewhere != nil {
		return view.DataElsewhere
	}

	// The owner may have accepted the slot without the auctioneer's knowledge.
	onUnreachableNode := view.servedByOther(self) && view.OwnerUnreachable
	if view.Frozen && onUnreachableNode {
		const format = "%s may still be running on %s, which is unreachable"
		return refuseTemporarily(time.Second, CodeFrozen, format, taskName(view, slot), view.Owner.Short())
	}

	if view.Rival != "" {
		return rivalRefusal(view)
	}
	return nil
}

// checkRequiredStops delays a task that can only start after another one has stopped. It returns a refusal if this node is
// not ready to start the task, or if the instance to stop runs on another node.
func checkRequiredStops(verdict Verdict, slot AwardSlot, view SlotView, self api.NodeID) *api.Refusal {
	runsElsewhere := view.servedByOther(self) && view.OwnerAlive
	mustStopElsewhere := view.Job.StopFirst() && runsElsewhere
	needsStop := verdict.stopsHere() || mustStopElsewhere
	if !needsStop {
		return nil
	}

	// Stop nothing until the image is here: the pull may fail.
	if view.NotPrepared != nil {
		return view.NotPrepared
	}

	if mustStopElsewhere {
		const format = "%s is running on %s and must stop first"
		return refuseTemporarily(time.Second, CodeAfterStop, format, taskName(view, slot), view.Owner.Short())
	}
	return nil
}

// decideByCapacity accepts a task if this node has capacity for it, or can free enough.
func decideByCapacity(slot AwardSlot, view SlotView, b Bidder) Verdict {
	claim := Claim{
		Job:         view.Job.Name,
		Incarnation: view.Incarnation,
		Slot:        slot.Slot,
		Epoch:       slot.Epoch,
		Resources:   view.Job.Resources,
		Ports:       view.Job.Ports,
		MaxPerNode:  b.MaxPerNode,
		Apart:       b.Apart,
	}

	// The running container is reused, so it must not be counted twice.
	if view.CanReuseContainer {
		refusal := b.checkFitInsteadOfOld(claim)
		return Verdict{Accept: refusal == nil, Refusal: refusal}
	}

	var verdict Verdict
	if view.RunsOldInstance {
		verdict = decideReplacement(claim, slot, view, b)
	} else {
		verdict = decideNewInstance(claim, slot, b)
	}

	if verdict.StopFirst {
		b.Ledger = b.Ledger.Without(claim.Job, claim.Incarnation, claim.Slot)
	}
	if verdict.Accept {
		verdict.Interrupted = b.interruptedBy(claim)
	}
	return verdict
}

// decideReplacement accepts or refuses a task whose old instance runs on this node. If possible, the new instance starts
// beside the old one. Otherwise the old one is stopped first.
func decideReplacement(claim Claim, slot AwardSlot, view SlotView, b Bidder) Verdict {
	verdict := Verdict{Accept: true, StopFirst: true}
	mayOverlap := !view.Job.StopFirst()
	if mayOverlap {
		refusal := b.checkFitWithoutStopping(claim, slot.PrecedingAwards)
		if refusal == nil {
			return Verdict{Accept: true}
		}
		if !slot.StopFirst {
			return Verdict{Refusal: refusal} // the award does not permit stopping the old instance
		}

		// A host port allows only one task per node, whatever the job's limit is.
		verdict.AtNodeLimit = refusal.Code == CodeMaxPerNode && len(view.Job.HostPorts()) == 0
	}

	if refusal := b.checkFitInsteadOfOld(claim); refusal != nil {
		return Verdict{Refusal: refusal}
	}
	return verdict
}

// decideNewInstance accepts or refuses a task that does not run on this node yet. If the task does not fit, it may be
// allowed to preempt others.
func decideNewInstance(claim Claim, slot AwardSlot, b Bidder) Verdict {
	refusal := b.checkFitWithoutStopping(claim, slot.PrecedingAwards)
	if refusal == nil {
		return decideByMemoryUse(slot, b)
	}

	if !slot.MayPreempt || b.withholdsCapacity(slot.PrecedingAwards) {
		return Verdict{Refusal: refusal}
	}

	victims, ok := b.victimsFor(claim)
	if !ok {
		return Verdict{Refusal: refusal}
	}
	return Verdict{Accept: true, Victims: victims}
}

// checkFitWithoutStopping returns nil if the claim fits beside all running tasks without using withheld capacity, and a
// refusal otherwise.
func (b Bidder) checkFitWithoutStopping(claim Claim, precedingInstances int) *api.Refusal {
	if refusal := b.Ledger.CheckFit(claim); refusal != nil {
		return refusal
	}
	return b.Withheld.checkFit(claim.Resources, b.Ledger.Free(), precedingInstances)
}

// checkFitInsteadOfOld returns nil if the claim fits in place of its slot's existing instances, and a refusal otherwise.
func (b Bidder) checkFitInsteadOfOld(claim Claim) *api.Refusal {
	withoutOld := b.Ledger.Without(claim.Job, claim.Incarnation, claim.Slot)
	return withoutOld.CheckFit(claim)
}

// decideByMemoryUse is the last check for a task whose reservation fits. It refuses the slot if the bidder's spare memory or headroom has
// dropped below the minimum in the award, so that the auctioneer can rank the bids again.
func decideByMemoryUse(slot AwardSlot, b Bidder) Verdict {
	if spare := b.spareMemory(); spare < slot.MinSpare {
		const format = "now has only %s of memory available, but the task needs %s"
		return Verdict{Refusal: refuseTemporarily(time.Second, CodeOverfills, format, spare, slot.MinSpare)}
	}
	if b.Headroom() < slot.MinHeadroom {
		return Verdict{Refusal: refuseTemporarily(time.Second, CodeOutbid, "has less free capacity than when it bid")}
	}
	return Verdict{Accept: true}
}

func taskName(view SlotView, slot AwardSlot) string {
	return api.TaskID{Job: view.Job.Name, Index: slot.Slot}.Slot()
}
