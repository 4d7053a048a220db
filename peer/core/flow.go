package core

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

const tellPause = 10 * time.Second // between two records about how far an effect is

// A Flow is work that takes several steps, such as to start a task. It is written once, as straight
// code that has one effect after the other carried out; see [effect.Effect]. It runs as a coroutine: a node
// resumes it under its lock, and the simulator does so in virtual time. Only the effects run beside
// that, so what a flow reads of the core is never older than its last effect.
type Flow struct {
	// Cancel has the effect under way, and those that follow, end soon. Whoever carries out the
	// flow sets it before the first Resume.
	Cancel func()

	now   time.Time // when the flow was resumed last
	err   error     // how its last effect ended
	yield func(effect.Effect) bool
	next  func() (effect.Effect, bool)
	stop  func()

	tell    func(api.TaskState, string) // is told how far the effect under way is; may be nil
	tellAt  time.Time                   // not before this time
	limit   time.Duration               // for effects without progress
	overdue time.Time                   // when the effect under way has made no progress for that long; zero is never
	late    bool                        // so it was called off
}

// A nodeFlow is a flow of the core.
type nodeFlow struct {
	*Flow
	core *Core

	// These are for a flow that starts a task.
	start    action.Start
	job      *record.Job      // as it was when the flow began: it can leave the table meanwhile; nil for other flows
	secrets  []api.SecretFile // likewise
	slowAt   time.Time        // when the other nodes are told that the task starts; zero is never
	unwanted bool             // nobody wants the task any more
}

// stopped unwinds a flow whose node has ended.
type stopped struct{}

// newFlow returns a flow that does what body says. Nothing of body runs before the first Resume.
func newFlow(body func(*Flow)) *Flow {
	f := &Flow{}
	f.next, f.stop = iter.Pull(func(yield func(effect.Effect) bool) {
		defer func() {
			if r := recover(); r != nil && r != any(stopped{}) {
				panic(r)
			}
		}()
		f.yield = yield
		body(f)
	})
	return f
}

// Stop ends the flow where it is. It must not be resumed afterwards.
func (f *Flow) Stop() { f.stop() }

// flow returns a flow that does what body says. It is among c.flows until body returns.
func (c *Core) flow(body func(*nodeFlow)) *nodeFlow {
	f := &nodeFlow{core: c}
	f.Flow = newFlow(func(*Flow) {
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
		_ = f.do(effect.List{}) // the next decision has to know what was done
		c.endWork(k)
	})
}

// do has an effect carried out, and returns its error.
func (f *Flow) do(e effect.Effect) error {
	if !f.yield(e) {
		panic(stopped{})
	}
	return f.err
}

// Resume goes on with a flow whose last effect has ended with err. It returns the next effect, or nil
// if the flow is over.
func (f *Flow) Resume(err error, now time.Time) effect.Effect {
	f.err, f.now = err, now
	e, _ := f.next()
	return e
}

// Progress notes that the effect under way has got further.
func (f *Flow) Progress(state api.TaskState, detail string, now time.Time) {
	if !f.overdue.IsZero() {
		f.overdue = now.Add(f.limit)
	}
	if f.tell != nil && !now.Before(f.tellAt) {
		f.now, f.tellAt = now, now.Add(tellPause)
		f.tell(state, detail)
	}
}

// StopFlows ends all flows where they are, since the node ends.
func (c *Core) StopFlows() {
	for _, f := range c.flows {
		f.Stop()
	}
	c.flows = nil
}

// Flow returns the flow that executes an action, or nil if the action needs none.
func (c *Core) Flow(a action.Action) *Flow {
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

// store writes records that say where data are. Greater means that other nodes have written, too, so that
// the caller has to look again.
func (f *Flow) store(recs ...gossip.Record) (greater bool, err error) {
	s := &effect.Store{Records: recs}
	err = f.do(s)
	return len(s.Greater) > 0, err
}

// storeVolumes is store for copies of volumes, of which there may be none.
func (f *Flow) storeVolumes(all ...*record.Volume) (greater bool, err error) {
	recs, err := record.EncodeVolumes(all, f.now)
	if err != nil || len(recs) == 0 {
		return false, err
	}
	return f.store(recs...)
}
