package paths

import (
	"context"
	"sync"
)

// Turns lets one at a time change a volume of this node.
type Turns struct {
	mu   sync.Mutex // guards the map
	have map[string]*turn
}

type turn struct {
	cancel context.CancelFunc
	over   chan struct{}
}

// Take waits for the turn of a volume. Whoever has it is asked to end, by the context that it got: a node that sends a volume
// again has lost the connection. The caller must call end.
func (t *Turns) Take(ctx context.Context, volume string) (own context.Context, end func()) {
	own, cancel := context.WithCancel(ctx)
	next := &turn{cancel, make(chan struct{})}
	for {
		t.mu.Lock()
		before := t.have[volume]
		if before == nil {
			if t.have == nil {
				t.have = map[string]*turn{}
			}
			t.have[volume] = next
		}
		t.mu.Unlock()
		if before == nil {
			break
		}
		before.cancel()
		<-before.over
	}
	return own, func() {
		cancel()
		t.mu.Lock()
		delete(t.have, volume)
		t.mu.Unlock()
		close(next.over)
	}
}

// Taken reports whether somebody changes a volume.
func (t *Turns) Taken(volume string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.have[volume] != nil
}
