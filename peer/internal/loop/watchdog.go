package loop

import (
	"context"
	"time"
)

// A node whose loop hangs still looks alive to all others, so the watchdog ends the process. It
// does not do that if the node is only slow, since its tasks would move to others that may be just
// as busy.
const (
	stuckAfter = 10 // seconds without a look, if nobody got the lock either
	stillAfter = 60 // seconds without a look, even if others get the lock
)

// watchdogState is what the watchdog has seen so far.
type watchdogState struct {
	turns, taken uint64
	still, held  int // ticks without a look, and without the lock taken
}

// tick is called once a second with how often the loop has looked, and how often the lock was
// taken, until now. It reports once that the node is stuck.
func (v *watchdogState) tick(turns, taken uint64) (stuck bool) {
	if turns != v.turns {
		*v = watchdogState{turns: turns, taken: taken}
		return false
	}
	v.still++
	if v.held++; taken != v.taken {
		v.taken, v.held = taken, 0
	}
	return v.held == stuckAfter || v.still == stillAfter && v.held < stuckAfter
}

// watchdog calls Config.Stuck when the node is stuck, until ctx ends. It counts its own ticks and
// not time: a machine that slept, or has no core for this process, is not stuck.
func (p *Loop) watchdog(ctx context.Context) error {
	seen := watchdogState{turns: p.turns.Load(), taken: p.Taken.Load()}
	for pause(ctx, time.Second) {
		if seen.tick(p.turns.Load(), p.Taken.Load()) && p.Config.Stuck != nil {
			p.Config.Stuck()
		}
	}
	return nil
}
