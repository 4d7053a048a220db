package state

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// pollPause is the pause between two rounds of a Poller.
const pollPause = 10 * time.Second

// A Poller repeats a slow search for conditions in the background, so that the node's report never waits for a disk or
// a registry. The zero value has found nothing. It is safe for concurrent use.
type Poller struct {
	mu    sync.Mutex // guards found
	found []alerts.Condition
}

// Run calls search in each round in which the node is ready, until ctx ends.
func (p *Poller) Run(ctx context.Context, view func() *world.World, search func(*world.World) []alerts.Condition) {
	for timing.Sleep(ctx, timing.OnGrid(pollPause)) {
		if w := view(); w.CheckReady() == nil {
			found := search(w)
			p.mu.Lock()
			p.found = found
			p.mu.Unlock()
		}
	}
}

// Conditions returns the result of the latest search, which the caller must not change.
func (p *Poller) Conditions() []alerts.Condition {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.found
}
