package core

import (
	"iter"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

const tellPause = 10 * time.Second // between two records about how far an effect is

// A Flow is work that takes several steps, such as to start a task. It is written once, as straight
// code that has one effect after the other carried out; see [Effect]. It runs as a coroutine: a node
// resumes it under its lock, and the simulator does so in virtual time. Only the effects run beside
// that, so what a flow reads of the core is never older than its last effect.
type Flow struct {
	// Cancel has the effect under way, and those that follow, end soon. Whoever carries out the
	// flow sets it before the first Resume.
	Cancel func()

	core  *Core
	now   time.Time // when the flow was resumed last
	err   error     // how its last effect ended
	yield func(Effect) bool
	next  func() (Effect, bool)
	stop  func()

	tell    func(api.TaskState, string) // is told how far the effect under way is; may be nil
	tellAt  time.Time                   // not before this time
	limit   time.Duration               // for effects without progress
	overdue time.Time                   // when the effect under way has made no progress for that long; zero is never
	late    bool                        // so it was called off

	// These are for a flow that starts a task.
	start    Start
	job      *JobRecord       // as it was when the flow began: it can leave the table meanwhile; nil for other flows
	secrets  []api.SecretFile // likewise
	slowAt   time.Time        // when the other nodes are told that the task starts; zero is never
	unwanted bool             // nobody wants the task any more
}

// stopped unwinds a flow whose node has ended.
type stopped struct{}

// flow returns a flow that does what body says.
func (c *Core) flow(body func(*Flow)) *Flow {
	f := &Flow{core: c}
	f.next, f.stop = iter.Pull(func(yield func(Effect) bool) {
		defer func() {
			if r := recover(); r != nil && r != any(stopped{}) {
				panic(r)
			}
		}()
		f.yield = yield
		body(f)
		c.flows = slices.DeleteFunc(c.flows, func(other *Flow) bool { return other == f })
	})
	c.flows = append(c.flows, f)
	return f
}

// flowOn returns a flow that works on the containers of a slot. Until it is over, nothing else is
// decided about them.
func (c *Core) flowOn(k SlotKey, body func(*Flow)) *Flow {
	c.beginWork(k)
	return c.flow(func(f *Flow) {
		body(f)
		_ = f.do(List{}) // the next decision has to know what was done
		c.endWork(k)
	})
}

// do has an effect carried out, and returns its error.
func (f *Flow) do(e Effect) error {
	if !f.yield(e) {
		panic(stopped{})
	}
	return f.err
}

// Resume goes on with a flow whose last effect has ended with err. It returns the next effect, or nil
// if the flow is over.
func (f *Flow) Resume(err error, now time.Time) Effect {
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
		f.stop()
	}
	c.flows = nil
}

// Flow returns the flow that carries out an action, or nil if that is no flow.
func (c *Core) Flow(a Action) *Flow {
	switch a := a.(type) {
	case Start:
		return c.flowOfStart(a, func(f *Flow, spec *runtime.Spec) { f.launch(spec) })
	case Stop:
		return c.flowOn(a.Held.Key(), func(f *Flow) { f.end(a) })
	case Remove:
		return c.flowOn(a.Held.Key(), func(f *Flow) { f.remove(a) })
	case Keep:
		return c.flowOn(a.Key, func(f *Flow) { f.keep(a) })
	case Ask:
		return c.flow(func(f *Flow) { f.askHigher(a) })
	case Carry:
		return c.flowOfCarry(a)
	case Copy:
		return c.flowOfCopy(a)
	case Date:
		return c.flow(func(f *Flow) { f.date(a) })
	case Renew:
		return c.flowOfRenew()
	case Extend:
		return c.flowOfExtend(a)
	case Demote:
		return c.flowOfDemote(a)
	case TakeOver:
		return c.flowOfTakeOver(a)
	case Discard:
		return c.flow(func(f *Flow) { f.discard(a) })
	}
	return nil
}
