package core

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
)

// A flowSet owns the flows that are under way, whichever part has begun them. It enforces their deadlines, and ends them with the agent.
type flowSet struct {
	running []watchedFlow // the oldest first
}

type watchedFlow struct {
	*flow.Flow
	watch func(*reconcile.State) // may be nil
}

// add returns a new flow that runs body.
func (s *flowSet) add(body func(*flow.Flow)) *flow.Flow { return s.addWatched(body, nil) }

// addWatched is like add for a flow that has to react to ticks. Each tick calls watch until the flow ends.
func (s *flowSet) addWatched(body func(*flow.Flow), watch func(*reconcile.State)) *flow.Flow {
	f := flow.New(func(f *flow.Flow) {
		body(f)
		s.running = slices.DeleteFunc(s.running, func(other watchedFlow) bool { return other.Flow == f })
	})

	s.running = append(s.running, watchedFlow{f, watch})
	return f
}

// stopAll ends all flows where they are.
func (s *flowSet) stopAll() {
	for _, f := range s.running {
		f.Stop()
	}
	s.running = nil
}

// watchAll shows a tick to the flows that watch for it, and cancels those that are past their deadline.
func (s *flowSet) watchAll(local *reconcile.State) {
	for _, f := range s.running {
		if f.watch != nil {
			f.watch(local)
		}

		if !f.Deadline.IsZero() && !local.Now.Before(f.Deadline) {
			f.TimedOut = true
			f.Cancel()
		}
	}
}
