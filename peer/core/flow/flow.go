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

// A Flow is work that takes several steps, such as to start a task. It is written once, as straight code that asks for one
// [effect.Effect] after the other. It runs as a coroutine: a node resumes it under its lock, and the simulator does so in virtual
// time. Only the effects run outside the lock, so what a flow reads of the core is never older than its last effect.
type Flow struct {
	// Cancel makes the current effect, and those that follow, end soon. Whoever executes the flow sets it before the first
	// Resume.
	Cancel func()

	Now   time.Time // when the flow was last resumed, or told of progress
	err   error     // the error of the last effect
	yield func(effect.Effect) bool
	next  func() (effect.Effect, bool)
	stop  func()

	OnProgress func(api.TaskState, string) // is told how far the current effect is; may be nil
	ProgressAt time.Time                   // the earliest time for the next call of OnProgress
	Timeout    time.Duration               // how long an effect may go without progress
	Deadline   time.Time                   // when the current effect times out unless it makes progress; zero is never
	TimedOut   bool                        // the core has cancelled the flow because Deadline passed
}

// stopped is the panic value that unwinds the body of a flow after [Flow.Stop].
type stopped struct{}

// New returns a flow that runs body. Nothing of body runs before the first Resume.
func New(body func(*Flow)) *Flow {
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

// Stop ends the flow where it is, as when its node shuts down. It must not be resumed afterwards.
func (f *Flow) Stop() { f.stop() }

// Do suspends the flow until the effect e has been executed, and returns the effect's error. Only the flow's body may call it.
func (f *Flow) Do(e effect.Effect) error {
	if !f.yield(e) {
		panic(stopped{})
	}
	return f.err
}

// Resume continues a flow whose last effect has ended with err. It returns the next effect to execute, or nil if the flow is
// over.
func (f *Flow) Resume(err error, now time.Time) effect.Effect {
	f.err, f.Now = err, now
	e, _ := f.next()
	return e
}

// Progress tells the flow that its current effect has got further. That postpones the deadline, if there is one, and calls
// OnProgress unless that was called a short time ago.
func (f *Flow) Progress(state api.TaskState, detail string, now time.Time) {
	if !f.Deadline.IsZero() {
		f.Deadline = now.Add(f.Timeout)
	}
	if f.OnProgress != nil && !now.Before(f.ProgressAt) {
		f.Now, f.ProgressAt = now, now.Add(progressPause)
		f.OnProgress(state, detail)
	}
}

// Store writes records durably, with an [effect.Store]. Greater reports that another node has written one of the keys with a
// greater stamp, so that the caller has to read the table again.
func (f *Flow) Store(recs ...gossip.Record) (greater bool, err error) {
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
