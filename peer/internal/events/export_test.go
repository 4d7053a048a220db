package events

// MarkEvery is how often a reader gets a mark while there are no events for it.
const MarkEvery = markEvery

// Size returns how many events are kept, and how many bytes they take, roughly.
func (l *Log) Size() (events, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.kept), l.bytes
}

// Pulse is a pulse, for tests.
type Pulse struct{ p notifier }

// Beat says that something has changed.
func (p *Pulse) Beat() { p.p.notify() }

// Wait returns a channel that the next beat closes.
func (p *Pulse) Wait() <-chan struct{} { return p.p.wait() }
