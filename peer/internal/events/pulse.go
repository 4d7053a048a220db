package events

import (
	"sync"
	"time"
)

// The least time between two beats. It doubles with each beat, from the first to the last of these, until
// nothing has changed for as long as the last.
const (
	pulseFirst = time.Millisecond
	pulseEvery = 50 * time.Millisecond
)

// A pulse wakes any number of waiters when something has changed: at once if little happens, and otherwise once
// for all that has changed within pulseEvery. So a thousand waiters cost no more than twenty rounds a second,
// however much happens.
type pulse struct {
	mu    sync.Mutex    // guards the fields below
	next  chan struct{} // closed by the next beat; nil while nobody waits
	last  time.Time     // of the last beat
	pause time.Duration // after it
	due   bool          // a beat is coming
}

// wait returns a channel that the next beat closes. Ask for it before looking at what may change.
func (p *pulse) wait() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == nil {
		p.next = make(chan struct{})
	}
	return p.next
}

// beat says that something has changed. It reports whether anybody waits for that.
func (p *pulse) beat() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == nil || p.due {
		return p.next != nil
	}
	if early := p.pause - time.Since(p.last); early > 0 {
		p.due = true
		time.AfterFunc(early, func() {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.fire()
		})
		return true
	}
	p.fire()
	return true
}

// fire wakes the waiters. Lock held.
func (p *pulse) fire() {
	if p.next != nil {
		close(p.next)
	}
	now := time.Now()
	if now.Sub(p.last) > pulseEvery {
		p.pause = 0
	}
	p.pause = min(max(2*p.pause, pulseFirst), pulseEvery)
	p.next, p.due, p.last = nil, false, now
}
