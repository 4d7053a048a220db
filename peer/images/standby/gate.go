package standby

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/rpc"
)

// A fetchGate admits one fetch of a standby copy at a time, and none for a while after the disk has lacked space.
type fetchGate struct {
	mu      sync.Mutex              // guards the fields below
	cancel  context.CancelCauseFunc // ends the fetch in progress; nil if there is none
	done    chan struct{}           // closed when that fetch has ended
	endedAt time.Time               // of the last fetch
	fullAt  time.Time               // when the disk last lacked space
}

// enter admits a fetch that cancel can end, and returns "". The caller must then call leave. Otherwise it returns the refusal.
func (g *fetchGate) enter(cancel context.CancelCauseFunc) rpc.StandbyOutcome {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.fullAt) < pauseAfterFull {
		return rpc.StandbyDeclined
	}
	if g.cancel != nil {
		return rpc.StandbyBusy
	}

	g.cancel = cancel
	g.done = make(chan struct{})
	return ""
}

func (g *fetchGate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cancel = nil
	g.endedAt = time.Now()
	close(g.done)
}

// pause closes the gate because the disk lacks space. It ends a fetch in progress, waits for that, and reports whether there was one.
func (g *fetchGate) pause(ctx context.Context) bool {
	g.mu.Lock()
	g.fullAt = time.Now()
	cancel, done := g.cancel, g.done
	g.mu.Unlock()
	if cancel == nil {
		return false
	}

	cancel(errNoRoom)
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// resume ends a pause.
func (g *fetchGate) resume() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.fullAt = time.Time{}
}

// isSettled reports whether no fetch has run lately. A copy looks like an ordinary image to other nodes until its fetch has marked it.
func (g *fetchGate) isSettled() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.cancel == nil && time.Since(g.endedAt) >= settleTime
}
