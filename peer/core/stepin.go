package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// askTime limits how long a node spends asking higher-ranked nodes whether they are handling a job. It asks all of them if necessary,
// because any of them may be about to step in too.
const askTime = plan.PatienceMin

// askMax is the longest pause between two rounds of asking the higher ranks about an unserved slot.
const askMax = 5 * time.Minute

// Coordinates tells a lower-ranked node whether this node is handling a job. It returns true if this node is the job's coordinator, is
// auctioning its slots, or is stepping in for an unresponsive coordinator. Without the last case, two nodes could step in at once and
// place the same slots. Nodes only ask higher ranks, so they never wait for each other in a cycle.
func (au *Auctioneer) Coordinates(job string, incarnation int64, now time.Time) bool {
	j := au.index.Jobs[job]
	if !au.phase.isOperating() || j == nil || j.Incarnation() != incarnation || !au.index.CanRead(job) {
		return false
	}
	return au.auctions[job] || au.view(now).Coordinator(j) == au.cfg.ID || au.steppingIn(j)
}

// steppingIn reports whether this node is scheduling the job in place of an unresponsive coordinator, or is asking higher-ranked nodes
// whether it should.
func (au *Auctioneer) steppingIn(j *record.Job) bool {
	for i := range au.index.PossibleSlots(j) {
		if m := au.memory[j.Slot(i)]; m != nil && m.Vacancy != nil && (m.Vacancy.Asking || m.Vacancy.StepIn) {
			return true
		}
	}
	return false
}

// askHigher asks the nodes that rank above this one, highest first, whether they are handling a job's unserved slots. If none confirms
// in time, the slots are marked so that this node auctions them itself.
func (au *Auctioneer) askHigher(f *flow.Flow, query action.AskHigher) {
	deadline := f.Now.Add(askTime)
	coordinated := false
	slots := slices.DeleteFunc(slices.Clone(query.Slots), func(i int) bool { return au.vacancyOf(query, i) == nil })
	for _, i := range slots {
		vacancy := au.vacancyOf(query, i)
		vacancy.AskAt = f.Now.Add(timing.Backoff{Min: plan.PatienceMin, Max: askMax}.At(vacancy.Asked))
		vacancy.Asking = true
	}

	for _, id := range query.Higher {
		if remaining := deadline.Sub(f.Now); !coordinated && remaining > 0 {
			e := &effect.AskCoordinates{Node: id, Job: query.Job, Incarnation: query.Incarnation, Within: remaining}
			coordinated = f.Do(e) == nil && e.Coordinates
		}
	}

	for _, i := range slots {
		if vacancy := au.vacancyOf(query, i); vacancy != nil {
			vacancy.Asked++
			vacancy.Asking, vacancy.StepIn = false, !coordinated
		}
	}
	if !coordinated {
		au.log.WithField("job", query.Job).Info("the job's coordinator is not responding, scheduling from this node")
	}
}

// vacancyOf returns the writable vacancy for one slot of a query to higher-ranked nodes, or nil if the slot is no longer vacant.
func (au *Auctioneer) vacancyOf(query action.AskHigher, slot int) *world.Vacancy {
	k := record.SlotKey{Job: query.Job, Incarnation: query.Incarnation, Slot: slot}
	if m := au.memory[k]; m == nil || m.Vacancy == nil {
		return nil
	}
	return au.memoryOf(k).Vacancy
}

// HoldJob keeps the scheduler from planning for a job, as a running auction does, until the returned function is called.
func (au *Auctioneer) HoldJob(job string) (done func()) {
	index.Own(au.index.Owned, &au.auctions)[job] = true
	return func() { delete(index.Own(au.index.Owned, &au.auctions), job) }
}
