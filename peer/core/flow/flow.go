package flow

import (
	"iter"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
)

const progressPause = 10 * time.Second // between two records about how far an effect is

// A Flow is work that takes several steps, such as to start a task. It is written once, as straight
// code that has one effect after the other carried out; see [effect.Effect]. It runs as a coroutine: a node
// resumes it under its lock, and the simulator does so in virtual time. Only the effects run beside
// that, so what a flow reads of the core is never older than its last effect.
type Flow struct {
	// Cancel has the effect under way, and those that follow, end soon. Whoever carries out the
	// flow sets it before the first Resume.
	Cancel func()

	Now   time.Time // when the flow was resumed last
	err   error     // how its last effect ended
	yield func(effect.Effect) bool
	next  func() (effect.Effect, bool)
	stop  func()

	OnProgress func(api.TaskState, string) // is told how far the effect under way is; may be nil
	ProgressAt time.Time                   // not before this time
	Timeout    time.Duration               // for effects without progress
	Deadline   time.Time                   // when the effect under way has made no progress for that long; zero is never
	TimedOut   bool                        // so it was called off
}

// stopped unwinds a flow whose node has ended.
type stopped struct{}

// New returns a flow that does what body says. Nothing of body runs before the first Resume.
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

// Stop ends the flow where it is. It must not be resumed afterwards.
func (f *Flow) Stop() { f.stop() }

// Do has an effect carried out, and returns its error.
func (f *Flow) Do(e effect.Effect) error {
	if !f.yield(e) {
		panic(stopped{})
	}
	return f.err
}

// Resume goes on with a flow whose last effect has ended with err. It returns the next effect, or nil
// if the flow is over.
func (f *Flow) Resume(err error, now time.Time) effect.Effect {
	f.err, f.Now = err, now
	e, _ := f.next()
	return e
}

// Progress notes that the effect under way has got further.
func (f *Flow) Progress(state api.TaskState, detail string, now time.Time) {
	if !f.Deadline.IsZero() {
		f.Deadline = now.Add(f.Timeout)
	}
	if f.OnProgress != nil && !now.Before(f.ProgressAt) {
		f.Now, f.ProgressAt = now, now.Add(progressPause)
		f.OnProgress(state, detail)
	}
}

// Store writes records that say where data are. Greater means that other nodes have written, too, so that
// the caller has to look again.
func (f *Flow) Store(recs ...gossip.Record) (greater bool, err error) {
	s := &effect.Store{Records: recs}
	err = f.Do(s)
	return len(s.Greater) > 0, err
}

// StoreVolumes is store for copies of volumes, of which there may be none.
func (f *Flow) StoreVolumes(all ...*record.Volume) (greater bool, err error) {
	recs, err := record.EncodeVolumes(all, f.Now)
	if err != nil || len(recs) == 0 {
		return false, err
	}
	return f.Store(recs...)
}
