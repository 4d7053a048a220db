package core

import (
	"cmp"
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

// A node asks [policy.Gate] at three places. This file has the bid and the award; the third is [Tasks.gateStart].

// dataPause is the pause before a node is asked again whose data may soon be ready.
const dataPause = 5 * time.Second

// gateBid returns the refusal of a call for bids while data on this node are not ready, or nil. Where the data are is left to the
// award, since one call covers slots with different nodes.
func (bd *Bidder) gateBid(w *world.World, call bidding.Call, here LocalFacts) *api.Refusal {
	if len(call.Job.Volumes) == 0 {
		return nil
	}

	seen := here.Seen

	// A volume that the lost table had on another node must not be made anew, and empty, on this one.
	if bd.unsureOfVolumes() && here.Volumes == 0 {
		seen.Unknown = bd.volumes.NewVolumes(call)
	}

	j := &record.Job{Spec: call.Job, Stamp: gossip.Stamp{Major: uint64(call.Incarnation)}} // its record may not have arrived
	for _, i := range call.Slots {
		verdicts := policy.Gate(w, j, j.Slot(i), bd.cfg.ID, seen)
		if held := verdicts.In(policy.DataForeign, policy.DataIncomplete, policy.DataUnknown, policy.DataUnfilled); held != nil {
			return refusalFor(held)
		}
	}
	return nil
}

// gateAward returns the refusal of slot k for its data, or since it has to run beside a task on another node, or nil. Lost has
// the volumes that the engine should have, and does not.
func (bd *Bidder) gateAward(w *world.World, k record.SlotKey, lost []string) *api.Refusal {
	j := bd.index.Jobs[k.Job]
	if bd.mounts.missingDisk(k) != "" { // its data do not count as lost: the attempt waits, and names the disk
		lost = nil
	}

	verdicts := policy.Gate(w, j, k, bd.cfg.ID, policy.Seen{Lost: lost})
	if held := cmp.Or(verdicts.In(policy.DataLost), verdicts.Held()); held != nil {
		return refusalFor(held)
	}

	if h := w.Holders(j, k); h != nil && !slices.Contains(h.Nodes, bd.cfg.ID) {
		return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: h.Why.String()}
	}
	return nil
}

// refusalFor returns the refusal of a task that the verdict v holds.
func refusalFor(v *policy.Verdict) *api.Refusal {
	switch v.State {
	case policy.DataForeign:
		return RefuseInUse(v.Why)
	case policy.DataIncomplete:
		return refuseForNow(bidding.CodeDataElsewhere, v.Why)
	case policy.DataUnknown:
		return refuseForNow(codeTableLost, v.Why)
	case policy.DataUnfilled:
		return refuseForNow(bidding.CodeDataLost, v.Why)
	case policy.DataLost:
		return &api.Refusal{Code: bidding.CodeDataLost, Retry: bidding.RetryNever, Reason: v.Why.String()}
	default:
		return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: v.Why.String()}
	}
}

// refuseForNow returns a refusal after which the node is asked again in dataPause, or nil if why is nil.
func refuseForNow(code string, why *reason.Reason) *api.Refusal {
	if why == nil {
		return nil
	}
	return &api.Refusal{Code: code, Retry: bidding.RetryAfter, After: api.Duration(dataPause), Reason: why.String()}
}

// RefuseInUse returns the refusal of tasks whose data another cluster uses for the reason why, or nil if why is nil.
func RefuseInUse(why *reason.Reason) *api.Refusal { return refuseForNow(bidding.CodeDataFound, why) }

// codeTableLost is the code of the refusal of a job whose volumes may be on another node.
const codeTableLost = "table_lost"

// unsureOfVolumes reports whether the table was lost and there are members on other engines, which may have volumes that the table lacks.
func (bd *Bidder) unsureOfVolumes() bool {
	if bd.table.loss == nil {
		return false
	}

	for id, m := range bd.index.Members {
		if id != bd.cfg.ID && !m.Removed && m.Engine != bd.machine.engine {
			return true
		}
	}
	return false
}

// MayBeElsewhere lists the named volumes of slots that this node must not make, since the lost table may have had them on another node.
func (bd *Bidder) MayBeElsewhere(job string, slots []int) []string {
	j := bd.index.Jobs[job]
	if j == nil || !bd.unsureOfVolumes() {
		return nil
	}
	return bd.volumes.NewVolumes(bidding.Call{Job: j.Spec, Slots: slots})
}
