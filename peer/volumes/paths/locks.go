package paths

import (
	"context"
	"sync"
)

// Locks has one exclusive lock for each volume of this node, held by whoever changes the volume. The zero value is ready for use.
type Locks struct {
	mu      sync.Mutex // guards holders
	holders map[string]*holder
}

type holder struct {
	cancel   context.CancelFunc
	released chan struct{}
}

// Acquire waits for the lock of a volume, and returns a context for the work under the lock. It preempts the current holder by cancelling
// that holder's context: when a node sends a volume again, its earlier connection is dead. The caller must call end to release the lock.
func (l *Locks) Acquire(ctx context.Context, volume string) (own context.Context, end func()) {
	own, cancel := context.WithCancel(ctx)
	next := &holder{cancel, make(chan struct{})}
	for {
		l.mu.Lock()
		before := l.holders[volume]
		if before == nil {
			if l.holders == nil {
				l.holders = map[string]*holder{}
			}
			l.holders[volume] = next
		}
		l.mu.Unlock()
		if before == nil {
			break
		}
		before.cancel()
		<-before.released
	}
	return own, func() {
		cancel()
		l.mu.Lock()
		delete(l.holders, volume)
		l.mu.Unlock()
		close(next.released)
	}
}

// IsLocked reports whether somebody holds the lock of a volume.
func (l *Locks) IsLocked(volume string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holders[volume] != nil
}
