package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A node whose loop hangs still looks alive to the other nodes, so the watchdog terminates the process. A node that is merely slow is left
// running, because its tasks would move to nodes that may be just as busy.
const (
	stuckAfter  = 10 // seconds without a tick, if nobody has locked the core either
	noTickLimit = 60 // seconds without a tick, even if others lock the core
)

// watchdogState holds the watchdog's counters between checks.
type watchdogState struct {
	ticks, locks      uint64 // the counts at the last check
	checksWithoutTick int    // consecutive checks without a tick
	checksWithoutLock int    // consecutive checks without an acquisition of the core's lock
}

// check reports whether the node has just become stuck. It is called once a second with the total numbers of ticks and of
// acquisitions of the core's lock.
func (s *watchdogState) check(ticks, locks uint64, overloaded bool) (stuck bool) {
	// A tick proves progress, and resets both counters.
	if ticks != s.ticks {
		*s = watchdogState{ticks: ticks, locks: locks}
		return false
	}
	s.checksWithoutTick++

	// On an overloaded node, the lock holder may just be waiting for CPU time, so only noTickLimit applies.
	if locks != s.locks || overloaded {
		s.checksWithoutLock = 0
	} else {
		s.checksWithoutLock++
	}
	s.locks = locks

	// Report a hang only once, at the check that reaches a limit.
	if s.checksWithoutLock > stuckAfter {
		return false
	}
	return s.checksWithoutLock == stuckAfter || s.checksWithoutTick == noTickLimit
}

// watchdog calls Config.Stuck if the loop hangs, and runs until ctx is done. It counts its own checks instead of measuring time, so that a
// suspended host or a process starved of CPU does not count as stuck.
func (l *Loop) watchdog(ctx context.Context) error {
	return l.watchTicks(ctx, l.state.Membership.IsOverloaded)
}

// watchTicks checks once a second that the loop is making progress, and calls Config.Stuck if the loop hangs. It allows more time while
// isOverloaded returns true.
func (l *Loop) watchTicks(ctx context.Context, isOverloaded func() bool) error {
	counters := watchdogState{ticks: l.ticks.Load(), locks: l.state.LockCount()}
	tick := timing.NewTicker(time.Second)
	defer tick.Stop()

	for await(ctx, tick) {
		stuck := counters.check(l.ticks.Load(), l.state.LockCount(), isOverloaded())
		if stuck && l.cfg.Stuck != nil {
			l.cfg.Stuck()
		}
	}
	return nil
}
