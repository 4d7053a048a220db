package replicate_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
)

// TestBroken interrupts connections and updates at random times. Whatever happens, the copies equal one of the snapshots that were
// sent, and are never older than the last one that was confirmed.
func TestBroken(t *testing.T) {
	testkit.Long(t)
	primary, b := newPair(t)
	rng := rand.New(rand.NewPCG(1, 2))
	broken := 0
	for round := range 4 {
		var confirmed, written int
		for try := range 25 {
			if try == 0 || rng.IntN(2) == 0 { // else the update may find nothing, though the one before has broken
				written++
				for _, v := range volumes {
					for f := range 5 {
						primary.write(t, v, fmt.Sprint("file", f),
							fmt.Sprintf("%010d", round*100+written)+strings.Repeat("y", rng.IntN(500_000)))
					}
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(rng.Int64N(int64(300*time.Millisecond))))
			broke := time.AfterFunc(time.Duration(rng.Int64N(int64(100*time.Millisecond))), func() { primary.Break(); b.Break() })
			out, err := primary.Update(ctx, updateFor(b))
			cancel()
			broke.Stop()
			if err == nil && len(out.Failed) == 0 {
				confirmed = written
			} else {
				broken++
			}
		}
		for confirmed == 0 { // the last break may still go on
			if out, err := primary.Update(t.Context(), updateFor(b)); err == nil && len(out.Failed) == 0 {
				confirmed = written
			}
		}

		// A node that fails over accepts no primary. Otherwise the stream of a broken update could still arrive, and undo the promotion.
		b.barred.Store(true)
		b.promote(t)
		first := b.read(t, "db", "file0")
		for _, v := range volumes {
			for f := range 5 {
				if got := b.read(t, v, fmt.Sprint("file", f)); got != first || got < fmt.Sprintf("%010d", round*100+confirmed) {
					t.Fatalf("round %d: file %d of %s is of state %s, and another one of %s; %d was confirmed",
						round, f, v, got, first, confirmed)
				}
			}
		}
		for _, v := range volumes {
			testkit.Must(t, b.RemoveVolume(t.Context(), v, 0))
		}
		b.barred.Store(false)
	}
	if broken == 0 {
		t.Error("nothing broke")
	}
}

// expiringContext is a context that ends when Err has been called a given number of times.
type expiringContext struct {
	context.Context
	left *atomic.Int64
}

func (e expiringContext) Err() error {
	if e.left.Add(-1) < 0 {
		return context.Canceled
	}
	return nil
}

// TestEnded cancels an update at each point at which it checks its context. The next update, before which nothing more has changed, sends
// all that is missing.
func TestEnded(t *testing.T) {
	testkit.Long(t)
	primary, b := newPair(t)
	ended := 0
	for at := range 25 {
		primary.write(t, "db", "rows", "old")
		primary.update(t, b)
		primary.write(t, "db", "rows", fmt.Sprint("new", at))
		ctx := expiringContext{t.Context(), &atomic.Int64{}}
		ctx.left.Store(int64(at))
		if _, err := primary.Update(ctx, updateFor(b)); err != nil {
			ended++
		}
		dirtest.Age()
		primary.update(t, b)
		b.promote(t)
		if got, want := b.read(t, "db", "rows"), fmt.Sprint("new", at); got != want {
			t.Errorf("after an update that ended at point %d, the copy has %q, want %q", at, got, want)
		}
		for _, v := range volumes {
			testkit.Must(t, b.RemoveVolume(t.Context(), v, 0))
		}
	}
	if ended < 5 {
		t.Errorf("%d updates ended early", ended)
	}
}

// TestRejoin has a node lose its stream, as at a reload of its agent, or miss an update. The next update reaches it, although another
// node has stayed in sync.
func TestRejoin(t *testing.T) {
	replicate.AwaitAllWhoJoin(t)
	nodes := newNodes(t, 3)
	primary, b, c := nodes[0], nodes[1], nodes[2]
	primary.update(t, b, c)
	for name, event := range map[string]func(){
		"a broken stream": func() { _, end := c.locks.Acquire(t.Context(), "db"); end() },
		"an absence":      func() { primary.update(t, b) },
	} {
		event()
		primary.write(t, "db", "rows", name)
		want := primary.update(t, b, c).SnapshotTime
		if got := c.snapshotTime(t); !got.Equal(want) {
			t.Errorf("after %s: got a copy of %v, want one of %v", name, got, want)
		}
	}
}
