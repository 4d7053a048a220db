package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// A nodeFlow is a flow of the core.
type nodeFlow struct {
	*flow.Flow
	core *Core

	// These are for a flow that starts a task.
	start    action.Start
	job      *record.Job      // as it was when the flow began: it can leave the table meanwhile; nil for other flows
	secrets  []api.SecretFile // likewise
	slowAt   time.Time        // when the other nodes are told that the task starts; zero is never
	unwanted bool             // nobody wants the task any more
}

// flow returns a flow that does what body says. It is among c.flows until body returns.
func (c *Core) flow(body func(*nodeFlow)) *nodeFlow {
	f := &nodeFlow{core: c}
	f.Flow = flow.New(func(*flow.Flow) {
		body(f)
		c.flows = slices.DeleteFunc(c.flows, func(other *nodeFlow) bool { return other == f })
	})
	c.flows = append(c.flows, f)
	return f
}

// flowOn returns a flow that works on the containers of a slot. Until it is over, nothing else is
// decided about them.
func (c *Core) flowOn(k record.SlotKey, body func(*nodeFlow)) *nodeFlow {
	c.beginWork(k)
	return c.flow(func(f *nodeFlow) {
		body(f)
		_ = f.Do(effect.List{}) // the next decision has to know what was done
		c.endWork(k)
	})
}

// StopFlows ends all flows where they are, since the node ends.
func (c *Core) StopFlows() {
	for _, f := range c.flows {
		f.Stop()
	}
	c.flows = nil
}

// Flow returns the flow that executes an action, or nil if the action needs none.
func (c *Core) Flow(a action.Action) *flow.Flow {
	switch a := a.(type) {
	case action.Start:
		return c.flowOfStart(a, func(f *nodeFlow, spec *runtime.Spec) { f.launch(spec) }).Flow
	case action.Stop:
		return c.flowOn(a.Container.Key(), func(f *nodeFlow) { f.end(a) }).Flow
	case action.Remove:
		return c.flowOn(a.Container.Key(), func(f *nodeFlow) { f.remove(a) }).Flow
	case action.RecordData:
		return c.flowOn(a.Key, func(f *nodeFlow) { f.keep(a) }).Flow
	case action.AskHigher:
		return c.flow(func(f *nodeFlow) { f.askHigher(a) }).Flow
	}
	return c.volumes.Flow(a)
}
