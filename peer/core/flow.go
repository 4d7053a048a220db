package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A nodeFlow is a flow together with the Core that it works for and, if it starts a task, the state of that start.
type nodeFlow struct {
	*flow.Flow
	core *Core

	// These are for a flow that starts a task.
	start    action.Start
	job      *record.Job      // as it was when the flow began: it can leave the table meanwhile; nil for other flows
	secrets  []api.SecretFile // the job's secret files when the flow began
	slowAt   time.Time        // when the other nodes are told that the task starts; zero is never
	unwanted bool             // nobody wants the task any more
}

// flow returns a new flow that runs body. It is listed in c.flows until body returns.
func (c *Core) flow(body func(*nodeFlow)) *nodeFlow {
	f := &nodeFlow{core: c}
	f.Flow = flow.New(func(*flow.Flow) {
		body(f)
		c.flows = slices.DeleteFunc(c.flows, func(other *nodeFlow) bool { return other == f })
	})
	c.flows = append(c.flows, f)
	return f
}

// flowOn returns a flow that works on the containers of a slot. Until it is over, nothing else is decided about them.
func (c *Core) flowOn(k record.SlotKey, body func(*nodeFlow)) *nodeFlow {
	c.beginWork(k)
	return c.flow(func(f *nodeFlow) {
		body(f)
		_ = f.Do(effect.List{}) // the next decision has to know what was done
		c.endWork(k)
	})
}

// StopFlows ends all flows where they are. The caller does so when the agent stops.
func (c *Core) StopFlows() {
	for _, f := range c.flows {
		f.Stop()
	}
	c.flows = nil
	c.hookRuns = nil
}

// Flow returns the flow that executes an action, or nil if the action needs none.
func (c *Core) Flow(a action.Action) *flow.Flow {
	switch a := a.(type) {
	case action.Start:
		return c.startFlow(a, func(f *nodeFlow, spec *runtime.Spec) { f.launch(spec) }).Flow
	case action.Stop:
		return c.flowOn(a.Container.Key(), func(f *nodeFlow) { f.stop(a) }).Flow
	case action.Remove:
		return c.flowOn(a.Container.Key(), func(f *nodeFlow) { f.remove(a) }).Flow
	case action.RecordPin:
		return c.flowOn(a.Key, func(f *nodeFlow) { f.recordRunning(a) }).Flow
	case action.AskHigher:
		return c.flow(func(f *nodeFlow) { f.askHigher(a) }).Flow
	}
	return c.volumes.Flow(a)
}

// work marks a slot as busy: flows are working on its containers, and the reconciler leaves them alone meanwhile.
type work struct {
	count int            // how many flows are under way
	claim *bidding.Claim // the resources of a task being started; it may come to run even if the slot is lost meanwhile
}

// worksOn reports whether a flow is working on the containers of a slot.
func (c *Core) worksOn(k record.SlotKey) bool { return c.slots[k] != nil && c.slots[k].work != nil }

// beginWork marks a slot as busy until the matching endWork, so that the reconciler leaves its containers alone.
func (c *Core) beginWork(k record.SlotKey) {
	m := c.stateOf(k)
	if m.work == nil {
		m.work = &work{}
	}
	m.work.count++
}

// endWork undoes one beginWork.
func (c *Core) endWork(k record.SlotKey) {
	if !c.worksOn(k) {
		return
	}
	m := c.stateOf(k)
	m.work.count--
	if m.work.count == 0 {
		m.work, c.ledgerCache = nil, nil
		c.slotsStale = c.slotsStale || c.index.Slot(k) == nil
	}
}

// noteStart reserves the resources of the task that f starts, until the work on its slot ends.
func (c *Core) noteStart(f *nodeFlow) {
	if c.faults.Bug.ForgetsStarts() {
		return
	}
	k, w := f.start.Key, c.stateOf(f.start.Key).work
	if a, j := c.index.Slot(k), c.index.Jobs[k.Job]; a != nil && j != nil {
		claim := c.claimOf(j, a)
		claim.Epoch = f.start.Epoch
		w.claim = &claim
	}
}

// watchFlows is called at each tick. It reports slow starts to the other nodes, and cancels starts that are no longer wanted and flows
// that are past their deadline.
func (c *Core) watchFlows(l *reconcile.State) {
	c.watchHooks(l.Now)
	for _, f := range c.flows {
		if f.job != nil && !c.faults.Bug.ForgetsStarts() {
			c.watchStart(f, l)
		}
		if !f.Deadline.IsZero() && !l.Now.Before(f.Deadline) {
			f.TimedOut = true
			f.Cancel()
		}
	}
}

// watchStart cancels the start f if its attempt is no longer wanted, and records the attempt as starting once it has taken long.
func (c *Core) watchStart(f *nodeFlow, l *reconcile.State) {
	k := f.start.Key
	a := c.index.Slot(k)
	own := a != nil && a.Owner() == c.cfg.ID && a.Epoch() == f.start.Epoch && a.State.Live()
	if c.index.CanRead(k.Job) && (!l.Wanted(k) || !own && !c.isEarlier(a, f.start.Epoch)) {
		f.unwanted = true
		f.Cancel()
	}
	if !f.slowAt.IsZero() && !l.Now.Before(f.slowAt) {
		f.slowAt = time.Time{}
		c.noteStarting(f.start, l.Now)
	}
}
