package replica

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
)

func TestTopicLocks(t *testing.T) {
	const ms = time.Millisecond
	type caller struct {
		topic, id  string
		wait, hold time.Duration
	}
	first := caller{"web", "a", time.Second, 100 * ms}

	for name, tt := range map[string]struct {
		callers []caller
		want    []string
	}{
		"writers in order": {
			[]caller{first, {"web", "b", time.Second, 50 * ms}, {"web", "c", time.Second, 0}}, []string{"true 100ms", "true 150ms"},
		},
		"a reader awaits only the holder": {
			[]caller{first, {"web", "b", time.Second, 50 * ms}, {"web", "", time.Second, 0}}, []string{"true 100ms", "true 100ms"},
		},
		"a late writer leaves the queue": {
			[]caller{first, {"web", "b", 10 * ms, time.Hour}, {"web", "c", time.Second, 0}}, []string{"false 10ms", "true 100ms"},
		},
		"another topic":      {[]caller{first, {"db", "b", time.Second, 0}}, []string{"true 0s"}},
		"a repeated request": {[]caller{first, first}, []string{"true 0s"}},
		"a dead holder":      {[]caller{{"web", "a", ms, time.Hour}, {"web", "b", time.Minute, 0}}, []string{"true 1s"}},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var locks topicLocks
			var callers sync.WaitGroup
			began := time.Now()
			got := make([]string, len(tt.callers))
			for i, c := range tt.callers {
				callers.Go(func() {
					ok := locks.await(t.Context(), c.topic, c.id, c.wait)
					got[i] = fmt.Sprint(ok, time.Since(began))
					time.Sleep(c.hold)
					locks.release(c.topic, c.id)
				})
				synctest.Wait()
			}

			callers.Wait()
			if !slices.Equal(got[1:], tt.want) || len(locks.queues) > 0 {
				t.Errorf("%s: got %q and %d queues, want %q and none", name, got[1:], len(locks.queues), tt.want)
			}
		})
	}
}

// A stalled writer must give up its lock no later than the arbiter grants it to the next one.
func TestLockExpiresWithItsLease(t *testing.T) {
	for name, tt := range map[string]struct {
		stall       time.Duration
		wantExpired bool
	}{
		"no stall":              {0, false},
		"just within the lease": {lockLease - time.Nanosecond, false},
		"the whole lease":       {lockLease, true},
		"a host that has slept": {time.Hour, true},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			var arbiter topicLocks
			lock := Lock{Lookup: &Lookup{began: time.Now()}}
			arbiter.enqueue("web", "stalled")
			time.Sleep(tt.stall)
			synctest.Wait()

			if lock.Expired() != tt.wantExpired || lock.IsValid() == tt.wantExpired {
				t.Errorf("%s: got expired %t and valid %t, want expired %t", name, lock.Expired(), lock.IsValid(), tt.wantExpired)
			}
			if isFree := arbiter.enqueue("web", "") == nil; isFree != tt.wantExpired {
				t.Errorf("%s: the lock is free at the arbiter: got %t, want %t", name, isFree, tt.wantExpired)
			}
		})
	}

	if (Lock{}).IsValid() {
		t.Error("got a valid lock without a lookup, want an invalid one")
	}
}

func TestRivalsOfALockedWrite(t *testing.T) {
	ours := []gossip.Record{{Key: "j/web", Stamp: gossip.Stamp{Major: 5, Minor: 2, Writer: "a"}}}
	for name, tt := range map[string]struct {
		exclusive bool
		theirs    gossip.Stamp
		want      int
	}{
		"the next version":            {true, gossip.Stamp{Major: 5, Minor: 3}, 0},
		"the next incarnation":        {true, gossip.Stamp{Major: 6, Minor: 1}, 0},
		"the same version":            {true, gossip.Stamp{Major: 5, Minor: 2, Writer: "b"}, 1},
		"a removal of an earlier one": {true, gossip.Stamp{Major: 5, Mid: "removed", Minor: 2}, 1},
		"without an exclusive lock":   {false, gossip.Stamp{Major: 5, Minor: 3}, 1},
	} {
		got := Lock{Exclusive: tt.exclusive}.rivals(ours, []gossip.Record{{Key: "j/web", Stamp: tt.theirs}})
		if len(got) != tt.want {
			t.Errorf("%s: got %d rivals, want %d", name, len(got), tt.want)
		}
	}
}
