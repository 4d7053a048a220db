package paths

import (
	"context"
	"sync"
)

// Turns lets one at a time change a volume of this node.
type Turns struct {
	mu      sync.Mutex // guards the map
	holders map[string]*holder
}

type holder struct {
	cancel   context.CancelFunc
	released chan struct{}
}

// Acquire waits for the turn of a volume. Whoever has it is asked to end, by the context that it got: a node that sends a volume
// again has lost the connection. The caller must call end.
func (t *Turns) Acquire(ctx context.Context, volume string) (own context.Context, end func()) {
	own, cancel := context.WithCancel(ctx)
	next := &holder{cancel, make(chan struct{})}
	for {
		t.mu.Lock()
		before := t.holders[volume]
		if before == nil {
			if t.holders == nil {
				t.holders = map[string]*holder{}
			}
			t.holders[volume] = next
		}
		t.mu.Unlock()
		if before == nil {
			break
		}
		before.cancel()
		<-before.released
	}
	return own, func() {
		cancel()
		t.mu.Lock()
		delete(t.holders, volume)
		t.mu.Unlock()
		close(next.released)
	}
}

// IsLocked reports whether somebody changes a volume.
func (t *Turns) IsLocked(volume string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.holders[volume] != nil
}
