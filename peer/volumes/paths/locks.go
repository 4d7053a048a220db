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

// Acquire waits for the lock of a volume. It returns a context for the work under the lock, which is canceled when
// somebody else wants the lock. The caller must call unlock.
func (l *Locks) Acquire(ctx context.Context, volume string) (lockCtx context.Context, unlock func()) {
	lockCtx, cancel := context.WithCancel(ctx)
	self := &holder{cancel: cancel, released: make(chan struct{})}

	for {
		current, acquired := l.tryAcquire(volume, self)
		if acquired {
			return lockCtx, func() { l.release(volume, self) }
		}

		// Preempt the current holder: when a node sends a volume again, its earlier connection is dead.
		current.cancel()
		<-current.released
	}
}

// tryAcquire gives the lock of a volume to the candidate if the lock is free. Otherwise it returns the current holder.
func (l *Locks) tryAcquire(volume string, candidate *holder) (*holder, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if current := l.holders[volume]; current != nil {
		return current, false
	}

	if l.holders == nil {
		l.holders = map[string]*holder{}
	}
	l.holders[volume] = candidate
	return nil, true
}

// release frees the lock of a volume, and wakes the callers that wait for it.
func (l *Locks) release(volume string, current *holder) {
	current.cancel()

	l.mu.Lock()
	delete(l.holders, volume)
	l.mu.Unlock()

	close(current.released)
}

// IsLocked reports whether somebody holds the lock of a volume.
func (l *Locks) IsLocked(volume string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holders[volume] != nil
}
