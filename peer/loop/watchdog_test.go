package loop_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/loop"
	"github.com/exitae337/orchestergo/peer/state"
)

// The watchdog reports a node whose loop stands still, once: after ten seconds if nothing can take
// the node's lock, and after a minute if other goroutines still can. It does not report a loop that
// is merely slow.
func TestWatchdog(t *testing.T) {
	for name, c := range map[string]struct {
		others     bool // other goroutines take the lock
		overloaded bool
		slow       time.Duration
		stuck      time.Duration
	}{
		"the lock is held":       {false, false, 9500 * time.Millisecond, 10 * time.Second},
		"others get the lock":    {true, false, 55 * time.Second, time.Minute},
		"the node is overloaded": {false, true, 55 * time.Second, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) { watchdogCalls(t, c.others, c.overloaded, c.slow, c.stuck) })
		})
	}
}

func watchdogCalls(t *testing.T, others, overloaded bool, slow, after time.Duration) {
	var stuck []time.Time
	p, s := still(t, func() { stuck = append(stuck, time.Now()) })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() { _ = p.Watch(ctx, overloaded) }() // ends with ctx
	if others {
		go func() {
			for ctx.Err() == nil {
				_ = s.Get(func(c *core.Core) error { return c.Phase.CheckReady() })
				time.Sleep(3 * time.Second)
			}
		}()
	}
	var turned time.Time
	for range 5 {
		time.Sleep(slow)
		p.Ticked()
		turned = time.Now()
	}
	if len(stuck) > 0 {
		t.Errorf("reported as stuck at %v, though the loop turned every %v", stuck, slow)
	}
	time.Sleep(3 * time.Minute)
	cancel()
	time.Sleep(time.Minute) // until all goroutines have ended
	if len(stuck) != 1 || stuck[0].Sub(turned) < after || stuck[0].Sub(turned) > after+time.Second {
		t.Errorf("the loop last turned at %v and was reported as stuck at %v, want once, %v later", turned, stuck, after)
	}
}

// A node that is too busy to answer whether it coordinates a job is taken to do so. If another
// node stepped in, both would only have more work.
func TestBusyNodeTakesCare(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		p, s := still(t, nil)
		coordinates := func() bool { return p.Coordinates(t.Context(), "web", 1) }
		if coordinates() {
			t.Error("the node takes care of a job that it does not know")
		}
		s.Read(func(*core.Core) {
			began := time.Now()
			if !coordinates() {
				t.Error("a busy node says that it does not take care of a job")
			}
			if took := time.Since(began); took > 1500*time.Millisecond {
				t.Errorf("the answer took %v, but the node that asks waits only 2s", took)
			}
		})
	})
}

// still returns a node whose loop does not run.
func still(t *testing.T, stuck func()) (*loop.Loop, *state.State) {
	t.Helper()
	dir, err := identity.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	log := logrus.New()
	log.SetOutput(io.Discard)
	s, err := state.Offline(state.Config{Dir: dir, Name: "a", Capacity: api.Resources{CPUs: 8000, Memory: 8 << 30}, Log: log, Stuck: stuck})
	if err != nil {
		t.Fatal(err)
	}
	return loop.Still(s), s
}
