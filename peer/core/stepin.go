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

// askTime is how long a node may take to ask the higher ranks whether they coordinate a job. It asks all of them if need be, since any of
// them may be about to step in as well.
const askTime = plan.PatienceMin

// askMax is the longest pause between two rounds of asking the higher ranks about an unserved slot.
const askMax = 5 * time.Minute

// Coordinates answers a lower-ranked node that asks whether this one takes care of a job. It does if it is the coordinator, is auctioning
// slots of the job, or is stepping in for a silent coordinator. Without the last rule, two nodes could step in at once and both place the
// same slots. Only lower ranks ask, so nodes never wait for each other in a circle.
func (au *Auctioneer) Coordinates(job string, incarnation int64, now time.Time) bool {
	j := au.index.Jobs[job]
	if !au.phase.acts() || j == nil || j.Incarnation() != incarnation || !au.index.CanRead(job) {
		return false
	}
	return au.auctions[job] || au.view(now).Coordinator(j) == au.cfg.ID || au.steppingIn(j)
}

// steppingIn reports whether this node acts for the silent coordinator of j, or is asking the higher ranks whether it should.
func (au *Auctioneer) steppingIn(j *record.Job) bool {
	for i := range au.index.PossibleSlots(j) {
		if m := au.memory[j.Slot(i)]; m != nil && m.Vacancy != nil && (m.Vacancy.Asking || m.Vacancy.StepIn) {
			return true
		}
	}
	return false
}

// askHigher asks the nodes that rank above this one for a job, the highest first, whether they take care of its unserved slots. If none
// does, this node steps in, and auctions them.
func (au *Auctioneer) askHigher(f *flow.Flow, a action.AskHigher) {
	until := f.Now.Add(askTime)
	coordinated := false
	slots := slices.DeleteFunc(slices.Clone(a.Slots), func(i int) bool { return au.vacancyOf(a, i) == nil })
	for _, i := range slots {
		v := au.vacancyOf(a, i)
		v.AskAt = f.Now.Add(timing.Backoff{Min: plan.PatienceMin, Max: askMax}.At(v.Asked))
		v.Asking = true
	}

	for _, id := range a.Higher {
		if left := until.Sub(f.Now); !coordinated && left > 0 {
			e := &effect.AskCoordinates{Node: id, Job: a.Job, Incarnation: a.Incarnation, Within: left}
			coordinated = f.Do(e) == nil && e.Coordinates
		}
	}

	for _, i := range slots {
		if v := au.vacancyOf(a, i); v != nil {
			v.Asked++
			v.Asking, v.StepIn = false, !coordinated
		}
	}
	if !coordinated {
		au.log.WithField("job", a.Job).Info("the job's coordinator is not responding, scheduling from this node")
	}
}

// vacancyOf returns what this node remembers of one of the unserved slots that a asks about, to be changed, or nil if it is served by
// now.
func (au *Auctioneer) vacancyOf(a action.AskHigher, slot int) *world.Vacancy {
	k := record.SlotKey{Job: a.Job, Incarnation: a.Incarnation, Slot: slot}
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
