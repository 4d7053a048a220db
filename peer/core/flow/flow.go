package flow

import (
	"iter"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// progressPause is the least time between two calls of Flow.OnProgress, each of which may write a record.
const progressPause = 10 * time.Second

// Flow is a multi-step operation, such as starting a task. Its body is sequential code that requests one [effect.Effect] at a time, and
// runs as a coroutine. A node resumes it under the core's lock, and the simulator resumes it in virtual time. Only effects run outside
// the lock, so the core's state cannot change between two effects.
type Flow struct {
	// Cancel aborts the current effect and all later effects. The executor must set it before the first Resume.
	Cancel func()

	Now   time.Time // when the flow was last resumed, or told of progress
	err   error     // the error of the last effect
	yield func(effect.Effect) bool
	next  func() (effect.Effect, bool)
	stop  func()

	OnProgress func(api.TaskState, string) // receives the progress of the current effect; may be nil
	ProgressAt time.Time                   // the earliest time for the next call of OnProgress
	Timeout    time.Duration               // how long an effect may go without progress
	Deadline   time.Time                   // when the current effect times out unless it makes progress; zero is never
	TimedOut   bool                        // the core has canceled the flow because Deadline passed
}

// stopped is the panic value that unwinds the body of a flow after [Flow.Stop].
type stopped struct{}

// New returns a flow for the given body, which does not start running until the first Resume.
func New(body func(*Flow)) *Flow {
	f := &Flow{}
	coroutine := func(yield func(effect.Effect) bool) {
		defer recoverFromStop()
		f.yield = yield
		body(f)
	}
	f.next, f.stop = iter.Pull(coroutine)
	return f
}

// recoverFromStop ends the panic with which Stop unwinds a flow's body. Any other panic continues. It must be deferred.
func recoverFromStop() {
	value := recover()
	if value == nil {
		return
	}
	if _, isStop := value.(stopped); !isStop {
		panic(value)
	}
}

// Stop abandons the flow at its current step, for example at shutdown. The flow must not be resumed afterward.
func (f *Flow) Stop() { f.stop() }

// Do suspends the flow until the effect has been executed, and returns the effect's error. Only the flow's body may call it.
func (f *Flow) Do(e effect.Effect) error {
	if !f.yield(e) {
		panic(stopped{})
	}
	return f.err
}

// Resume passes the result of the last effect to the flow, and runs the flow until it requests another effect. It returns that effect,
// or nil if the flow has finished.
func (f *Flow) Resume(err error, now time.Time) effect.Effect {
	f.err = err
	f.Now = now
	e, _ := f.next()
	return e
}

// Progress notes that the pending I/O, such as an image pull, is still advancing. It extends the deadline, if there is
// one, and calls OnProgress at a limited rate.
func (f *Flow) Progress(state api.TaskState, detail string, now time.Time) {
	if !f.Deadline.IsZero() {
		f.Deadline = now.Add(f.Timeout)
	}
	if f.OnProgress == nil || now.Before(f.ProgressAt) {
		return
	}

	f.Now = now
	f.ProgressAt = now.Add(progressPause)
	f.OnProgress(state, detail)
}

// Store writes the records durably. The boolean result is true if another node has written one of the keys with a greater stamp, in
// which case the caller must read the table again.
func (f *Flow) Store(recs ...gossip.Record) (superseded bool, err error) {
	s := &effect.Store{Records: recs}
	err = f.Do(s)
	return len(s.Greater) > 0, err
}

// StoreVolumes is [Flow.Store] for volume records. It does nothing if there are none.
func (f *Flow) StoreVolumes(all ...*record.Volume) (greater bool, err error) {
	recs, err := record.EncodeVolumes(all, f.Now)
	if err != nil || len(recs) == 0 {
		return false, err
	}
	return f.Store(recs...)
}
