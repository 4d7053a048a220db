package events

import (
	"sync"
	"time"
)

// The least time between two wake-ups of a waker. It doubles with each wake-up, from notifyFirst to notifyEvery, and starts over when
// nothing has changed for notifyEvery.
const (
	notifyFirst = time.Millisecond
	notifyEvery = 50 * time.Millisecond
)

// A waker wakes any number of waiters when something has changed: at once if little happens, and otherwise once
// for all that has changed within notifyEvery. So a thousand waiters cost no more than twenty rounds a second,
// however much happens.
type waker struct {
	mu    sync.Mutex    // guards the fields below
	next  chan struct{} // closed at the next wake-up; nil while nobody waits
	last  time.Time     // of the last wake-up
	pause time.Duration // the least time from last to the next wake-up
	due   bool          // a timer for the next wake-up runs
}

// wait returns a channel that is closed after the next change. Ask for it before looking at what may change.
func (n *waker) wait() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

// notify wakes the waiters, now or after a short pause. It reports whether anybody waits.
func (n *waker) notify() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.next == nil || n.due {
		return n.next != nil
	}
	if early := n.pause - time.Since(n.last); early > 0 {
		n.due = true
		time.AfterFunc(early, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.fire()
		})
		return true
	}
	n.fire()
	return true
}

// fire wakes the waiters now. The caller holds mu.
func (n *waker) fire() {
	if n.next != nil {
		close(n.next)
	}
	now := time.Now()
	if now.Sub(n.last) > notifyEvery {
		n.pause = 0
	}
	n.pause = min(max(2*n.pause, notifyFirst), notifyEvery)
	n.next = nil
	n.due = false
	n.last = now
}
