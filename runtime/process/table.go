package process

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Reading the process table takes longer the more processes there are. So the driver pauses
// after each reading, and all who ask during the pause share the next one.
const (
	pauseFactor = 3 // the pause is so many times as long as the last reading
	maxPause    = 200 * time.Millisecond
)

// table reads the machine's process table. Callers that ask at about the same time share one reading.
type table struct {
	scan func() ([]process, error)

	mu      sync.Mutex // guards what follows
	next    *reading   // not begun yet; nil if nobody waits for it
	running bool       // a goroutine reads until nobody waits any more
}

// reading is one reading of the table. all and err are set once done is closed, and are
// then shared.
type reading struct {
	done chan struct{}
	all  []process
	err  error
}

// read returns the processes of the machine, from a reading that has begun after the call. The caller must not change the result.
func (t *table) read(ctx context.Context) ([]process, error) {
	t.mu.Lock()
	if t.next == nil {
		t.next = &reading{done: make(chan struct{})}
	}
	r := t.next
	if !t.running {
		t.running = true
		go t.run()
	}
	t.mu.Unlock()
	select {
	case <-r.done:
		return r.all, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// run reads the table as long as somebody waits for it.
func (t *table) run() {
	for {
		t.mu.Lock()
		r := t.next
		t.next, t.running = nil, r != nil
		t.mu.Unlock()
		if r == nil {
			return
		}
		begun := time.Now()
		r.all, r.err = t.scan()
		close(r.done)
		timing.Sleep(context.Background(), min(pauseFactor*time.Since(begun), maxPause))
	}
}
