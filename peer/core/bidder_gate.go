package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// [policy.Gate] decides whether a task may start on a node's data. It is checked at the bid and the award, in this file,
// and again in [Tasks.checkDataUsable].

// dataPause is the retry delay for a node whose data may soon be ready.
const dataPause = 5 * time.Second

// dataRefusalForBid returns a refusal if the job's volumes on this node are not ready for use, and nil otherwise. Whether
// this is the right node for the data is checked only after it wins, because one bid can cover tasks with data on
// different nodes.
func (bd *Bidder) dataRefusalForBid(w *world.World, call bidding.Call, facts LocalFacts) *api.Refusal {
	if len(call.Job.Volumes) == 0 {
		return nil
	}

	findings := facts.Findings
	if bd.mayHaveUnrecordedVolumes() && facts.Volumes == 0 {
		// After the table was lost, an unrecorded volume may exist on another node. Do not create an empty one here.
		findings.Unknown = bd.volumes.NewVolumes(call)
	}

	// The job's record may not have arrived, so build one from the call.
	job := &record.Job{Spec: call.Job, Stamp: gossip.Stamp{Major: uint64(call.Incarnation)}}
	for _, slot := range call.Slots {
		verdicts := policy.Gate(w, job, job.Slot(slot), bd.cfg.ID, findings)
		blocking := verdicts.In(policy.DataForeign, policy.DataIncomplete, policy.DataUnknown, policy.DataUnfilled)
		if blocking != nil {
			return refusalFor(blocking)
		}
	}
	return nil
}

// dataRefusalForAward returns a refusal if a task's data is not usable on this node, or if the task must run next to a
// task on another node. Otherwise it returns nil. lostVolumes are volumes that should be on this host, but that Docker no
// longer has.
func (bd *Bidder) dataRefusalForAward(w *world.World, key record.SlotKey, lostVolumes []string) *api.Refusal {
	// Data on an unmounted disk is not lost. The attempt will wait and report the missing disk.
	var findings policy.EngineFindings
	if bd.mounts.missingDisk(key) == "" {
		findings.Lost = lostVolumes
	}

	job := bd.index.Job(key.Job)
	verdicts := policy.Gate(w, job, key, bd.cfg.ID, findings)
	if lost := verdicts.In(policy.DataLost); lost != nil {
		return refusalFor(lost)
	}
	if blocking := verdicts.FirstBlocking(); blocking != nil {
		return refusalFor(blocking)
	}

	holders := w.Holders(job, key)
	if holders != nil && !slices.Contains(holders.Nodes, bd.cfg.ID) {
		return permanentRefusal(bidding.CodeDataElsewhere, holders.Why.String())
	}
	return bd.twinRefusal(w, job, key)
}

// refusalFor converts a data check's verdict that blocks a task into an auction refusal.
func refusalFor(verdict *policy.Verdict) *api.Refusal {
	switch verdict.State {
	case policy.DataForeign:
		return RefuseInUse(verdict.Why)
	case policy.DataIncomplete:
		return refuseForNow(bidding.CodeDataElsewhere, verdict.Why)
	case policy.DataUnknown:
		return refuseForNow(codeTableLost, verdict.Why)
	case policy.DataUnfilled:
		return refuseForNow(bidding.CodeDataLost, verdict.Why)
	case policy.DataLost:
		return permanentRefusal(bidding.CodeDataLost, verdict.Why.String())
	default:
		return permanentRefusal(bidding.CodeDataElsewhere, verdict.Why.String())
	}
}

// refuseForNow returns a temporary refusal with a retry delay of dataPause. It returns nil if the reason is nil.
func refuseForNow(code string, why *reason.Reason) *api.Refusal {
	if why == nil {
		return nil
	}
	return temporaryRefusal(code, dataPause, why.String())
}

// RefuseInUse returns the refusal for a task whose data is in use by another cluster. It returns nil if the reason is nil.
func RefuseInUse(why *reason.Reason) *api.Refusal { return refuseForNow(bidding.CodeDataFound, why) }

// codeTableLost is the code of the refusal of a job whose volumes may be on another node.
const codeTableLost = "table_lost"

// mayHaveUnrecordedVolumes reports whether other hosts may have volumes that this node does not know about, because it
// has lost its cluster state.
func (bd *Bidder) mayHaveUnrecordedVolumes() bool {
	if bd.table.loss == nil {
		return false
	}

	for id, member := range bd.index.Members {
		if id != bd.cfg.ID && !member.Removed && member.Engine != bd.machine.engine {
			return true
		}
	}
	return false
}

// MayBeElsewhere returns the slots' named volumes that this node must not create. After the table has been lost, a volume
// without a record may still exist on another node.
func (bd *Bidder) MayBeElsewhere(job string, slots []int) []string {
	j := bd.index.Job(job)
	if j == nil || !bd.mayHaveUnrecordedVolumes() {
		return nil
	}
	return bd.volumes.NewVolumes(bidding.Call{Job: j.Spec, Slots: slots})
}
