package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
)

// flowSet tracks the running flows of all parts of the Core. It enforces their deadlines, and stops them when the agent
// exits.
type flowSet struct {
	running []watchedFlow // the oldest first
}

type watchedFlow struct {
	*flow.Flow
	watch func(*reconcile.State) // may be nil
}

// add returns a new flow that runs body.
func (s *flowSet) add(body func(*flow.Flow)) *flow.Flow { return s.addWatched(body, nil) }

// addWatched creates and tracks a flow like add. In addition, the watch function is called on every tick until the flow
// ends.
func (s *flowSet) addWatched(body func(*flow.Flow), watch func(*reconcile.State)) *flow.Flow {
	f := flow.New(func(f *flow.Flow) {
		body(f)
		s.running = slices.DeleteFunc(s.running, func(other watchedFlow) bool { return other.Flow == f })
	})

	s.running = append(s.running, watchedFlow{f, watch})
	return f
}

// stopAll abandons all flows at their current step.
func (s *flowSet) stopAll() {
	for _, f := range s.running {
		f.Stop()
	}
	s.running = nil
}

// watchAll runs on every tick. It calls each flow's watch function, and cancels the flows whose deadline has passed.
func (s *flowSet) watchAll(local *reconcile.State) {
	for _, running := range s.running {
		if running.watch != nil {
			running.watch(local)
		}

		if deadlineReached(running.Deadline, local.Now) {
			running.TimedOut = true
			running.Cancel()
		}
	}
}

// deadlineReached reports whether a deadline has been reached. The zero time means that there is no deadline.
func deadlineReached(deadline, now time.Time) bool {
	return !deadline.IsZero() && !now.Before(deadline)
}
