package events

import "time"

// NoteTick tells the log whether its node is in sync with the cluster now.
func (l *Log) NoteTick(inSync bool, clockOffset time.Duration) {
	l.noteTick(time.Now(), inSync, clockOffset)
}

// MarkEvery is how often a reader gets a mark while there are no events for it.
const MarkEvery = markEvery

// Size returns how many events are kept, and how many bytes they take, roughly.
func (l *Log) Size() (events, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.kept), l.bytes
}

// Pulse gives tests access to a waker.
type Pulse struct{ p waker }

// Beat says that something has changed.
func (p *Pulse) Beat() { p.p.notify() }

// Wait returns a channel that is closed after the next change.
func (p *Pulse) Wait() <-chan struct{} { return p.p.wait() }
