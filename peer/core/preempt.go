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

// A node preempts by writing records of its own: the victims are stopping, and the new attempt is accepted and awaits their room. The
// ledger counts both, so no other task gets the room, and an agent that restarts finds in the table what is left to do. If it has stored
// only the new attempt, it gives that back.

// victims returns what this node may stop for a task of spec. The ledger gives their sizes, so that old instances count too.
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

// preempt records that the victims stop for slot k of j. The next tick stops them.
func (bd *Bidder) preempt(victims []bidding.Victim, j *record.Job, k record.SlotKey, now time.Time) {
	mark := func(a *record.Assignment) {
		if a.State == api.Stopping {
			return
		}
		if !bd.index.Jobs[a.Key.Job].Lifecycle().Batch {
			a.Replaces = a.LastGood()
		}
		if a.Earlier != nil && a.Earlier.Node == bd.cfg.ID {
			a.Earlier = nil // it stops too, and must not be started again
		}
		a.State = api.Stopping
		a.Preemptions = a.Preemptions.With(k.Job, now)
		a.SetReason(reason.New(reason.Preempted, bd.cfg.Name, k, j.Spec.Priority))
	}

	for _, v := range victims {
		for _, t := range v.Tasks {
			bd.table.updateSlot(record.SlotKey{Job: t.Job, Incarnation: t.Incarnation, Slot: t.Slot}, t.Epoch, now, mark)
		}
	}
}

// notePreemptible tells the shortlist how much room each candidate could make.
func notePreemptible(all []bidding.Candidate, victims map[api.NodeID][]bidding.Victim) {
	for i := range all {
		all[i].Preemptible = bidding.RoomOf(victims[all[i].ID]...)
	}
}

// whyNotPreempting says that the update of a, a running attempt of j, would find room if it could preempt, or returns nil.
func whyNotPreempting(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if a.IsCurrent(j) || capacity.Preemption(w).MayPreempt(j, a.Key) {
		return nil
	}
	node := capacity.Preemption(w).NodeByPreempting(j, a)
	if node == "" {
		return nil
	}
	return reason.New(reason.UpdateStopsNone, w.NameOf(node), a.Key.Job, a.Key.Job)
}
