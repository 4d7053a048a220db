package members

import (
	"sync"
	"time"
)

const (
	pingTimeoutFactor = 20               // the ping timeout is this multiple of the lateness of this node's timers
	maxPingTimeout    = 5 * time.Second  // cap of the ping timeout
	latenessWindow    = 10 * time.Second // a late timer is remembered for one to two windows
)

// OverloadMonitor protects members from being declared failed by an overloaded node. If a node gets
// too little CPU time, it processes the answers of the others late, and Serf declares them failed
// although they are alive. OverloadMonitor therefore measures how late the timers of this node fire.
// While they are late, a member that Serf declares failed is pinged once more with a longer
// timeout, and counts as alive until that ping fails. A node that is not late believes Serf at
// once.
//
// OverloadMonitor does no I/O. The zero value is ready to use. It is safe for concurrent use.
type OverloadMonitor struct {
	mu          sync.Mutex    // guards the fields below
	currentMax  time.Duration // greatest lateness since windowStart
	previousMax time.Duration // greatest lateness in the window before
	windowStart time.Time
	suspects    map[string]*suspicion
	lastRound   uint64
}

// suspicion is the state of a member that Serf has declared failed, and that this node pings.
type suspicion struct {
	round  uint64
	silent bool // the last ping failed
}

// RecordLateness records how late a timer of this node fired.
func (d *OverloadMonitor) RecordLateness(now time.Time, late time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.windowStart) > latenessWindow {
		d.previousMax = d.currentMax
		d.currentMax = 0
		d.windowStart = now
	}
	d.currentMax = max(d.currentMax, late)
}

// Lateness returns the greatest lateness of the last ten to twenty seconds.
func (d *OverloadMonitor) Lateness() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return max(d.currentMax, d.previousMax)
}

// PingTimeout returns how long to wait for the answer to a ping.
func (d *OverloadMonitor) PingTimeout() time.Duration {
	return min(pingTimeoutFactor*d.Lateness(), maxPingTimeout)
}

// Failed must be called when Serf declares a living member failed. spared reports that the member still counts as
// alive. If round is not 0, the caller must ping the member and pass the result to PingDone. This node counts as
// overloaded if a timer was recently late by more than from.
func (d *OverloadMonitor) Failed(name string, from time.Duration) (spared bool, round uint64) {
	late := d.Lateness() > from
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.suspects[name]; s != nil {
		return !s.silent, 0
	}
	if !late {
		return false, 0
	}
	if d.suspects == nil {
		d.suspects = map[string]*suspicion{}
	}
	d.lastRound++
	d.suspects[name] = &suspicion{round: d.lastRound}
	return true, d.lastRound
}

// PingDone records the result of a ping that Failed asked for. It returns true if the member answered, and must be
// pinged again after a while.
func (d *OverloadMonitor) PingDone(name string, round uint64, answered bool) (again bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.suspects[name]
	if s == nil || s.round != round {
		return false
	}
	s.silent = !answered
	return answered
}

// Forget must be called when Serf finds the member alive again, or when it counts as failed.
func (d *OverloadMonitor) Forget(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.suspects, name)
}
