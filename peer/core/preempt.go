package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node preempts by updating its own records: it marks the victims as stopping, and the new attempt as accepted and waiting for
// capacity. The ledger counts both, so no other task can take the freed capacity, and a restarted agent can resume from the table. If
// only the new attempt was stored, the agent gives that attempt up.

// victims returns the tasks that this node may preempt for the given job. Their sizes come from the ledger, so that old instances of
// the same slots are included.
func (bd *Bidder) victims(w *world.World, spec *api.Job) []bidding.Victim {
	ledger, _ := bd.ledger.Committed()
	victims := capacity.Preemption(w).Victims(spec)[bd.cfg.ID]
	for _, v := range victims {
		for i, t := range v.Tasks {
			v.Tasks[i].Resources = ledger.Used().Sub(ledger.Without(t.Job, t.Incarnation, t.Slot).Used())
		}
	}
	return victims
}

// preempt marks the victims as stopping to free capacity for the given slot. The next tick stops their containers.
func (bd *Bidder) preempt(victims []bidding.Victim, j *record.Job, k record.SlotKey, now time.Time) {
	markStopping := func(a *record.Assignment) {
		if a.State == api.Stopping {
			return
		}
		if !bd.index.Jobs[a.Key.Job].Lifecycle().Batch {
			a.Replaces = a.LastGood()
		}
		if a.Earlier != nil && a.Earlier.Node == bd.cfg.ID {
			a.Earlier = nil // the old instance stops too, and must not be restarted
		}
		a.State = api.Stopping
		a.Preemptions = a.Preemptions.With(k.Job, now)
		a.SetReason(reason.New(reason.Preempted, bd.cfg.Name, k, j.Spec.Priority))
	}

	for _, v := range victims {
		for _, t := range v.Tasks {
			bd.table.updateSlot(record.SlotKey{Job: t.Job, Incarnation: t.Incarnation, Slot: t.Slot}, t.Epoch, now, markStopping)
		}
	}
}

// notePreemptible records in each candidate how much capacity it could free by preemption.
func notePreemptible(all []bidding.Candidate, victims map[api.NodeID][]bidding.Victim) {
	for i := range all {
		all[i].Preemptible = bidding.TotalReserved(victims[all[i].ID]...)
	}
}

// whyNotPreempting returns an explanation for users if a running task's update would fit by preempting other tasks, but is not allowed
// to preempt. Otherwise it returns nil.
func whyNotPreempting(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a.IsCurrent(j) || capacity.Preemption(w).MayPreempt(j, a.Key) {
		return nil
	}
	node := capacity.Preemption(w).NodeByPreempting(j, a)
	if node == "" {
		return nil
	}
	return reason.New(reason.UpdateDoesNotPreempt, w.NameOf(node), a.Key.Job, a.Key.Job)
}
