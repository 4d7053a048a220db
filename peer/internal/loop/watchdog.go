package loop

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A node whose loop hangs still looks alive to all others, so the watchdog ends the process. It does not do that if the node is only
// slow, since its tasks would move to others that may be just as busy.
const (
	stuckAfter = 10 // seconds without a tick, if nobody has locked the core either
	stillAfter = 60 // seconds without a tick, even if others lock the core
)

// watchdogState is what the watchdog has seen so far.
type watchdogState struct {
	ticks, locks uint64 // the counts at the last check
	still, held  int    // checks in a row without a new tick, and without a new lock of the core
}

// check is called once a second with how often the loop has ticked, and how often the core was locked, until now. It reports once that
// the node is stuck. On an overloaded node, the holder of the lock may only be waiting for a processor, so the longer limit applies.
func (s *watchdogState) check(ticks, locks uint64, overloaded bool) (stuck bool) {
	if ticks != s.ticks {
		*s = watchdogState{ticks: ticks, locks: locks}
		return false
	}

	s.still++
	s.held++
	if locks != s.locks || overloaded {
		s.locks, s.held = locks, 0
	}

	lockStuck := s.held == stuckAfter
	loopStuck := s.still == stillAfter && s.held < stuckAfter
	return lockStuck || loopStuck
}

// watchdog calls Config.Stuck when the node is stuck, until ctx ends. It counts its own checks and not time: a machine that slept, or has
// no processor for this process, is not stuck.
func (l *Loop) watchdog(ctx context.Context) error {
	return l.watchTicks(ctx, l.state.Membership.IsOverloaded)
}

// watchTicks is the watchdog with a given test for overload.
func (l *Loop) watchTicks(ctx context.Context, isOverloaded func() bool) error {
	seen := watchdogState{ticks: l.ticks.Load(), locks: l.state.LockCount()}
	tick := timing.NewTicker(time.Second)
	defer tick.Stop()

	for await(ctx, tick) {
		if seen.check(l.ticks.Load(), l.state.LockCount(), isOverloaded()) && l.cfg.Stuck != nil {
			l.cfg.Stuck()
		}
	}
	return nil
}
