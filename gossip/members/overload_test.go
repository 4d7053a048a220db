package members_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

// A node whose timers are in time believes Serf at once. One whose timers are late pings the member
// first.
func TestDoubts(t *testing.T) {
	const from = 100 * time.Millisecond
	now := time.Unix(1000, 0)
	var d members.OverloadMonitor
	failed := func(name string, spared, asks bool) uint64 {
		t.Helper()
		got, round := d.Failed(name, from)
		if got != spared || (round != 0) != asks {
			t.Fatalf("%s has failed: spared %t, round %d; want %t, and asked %t", name, got, round, spared, asks)
		}
		return round
	}
	d.RecordLateness(now, from)
	failed("b", false, false)

	d.RecordLateness(now, 2*from)
	round := failed("b", true, true)
	failed("b", true, false) // it is being pinged already
	if !d.PingDone("b", round, true) {
		t.Error("b has answered, and is not asked again")
	}
	failed("b", true, false)
	if d.PingDone("b", round, false) {
		t.Error("b has not answered, and is asked again")
	}
	failed("b", false, false)

	d.Forget("b")
	next := failed("b", true, true)
	if d.PingDone("b", round, true) || d.PingDone("c", next, true) {
		t.Error("an old answer counts")
	}

	for range 3 { // old lateness does not count
		now = now.Add(11 * time.Second)
		d.RecordLateness(now, 0)
	}
	if got := d.Lateness(); got != 0 {
		t.Errorf("late by %s, half a minute after it was", got)
	}
	failed("c", false, false)
}

func TestDoubtsPatience(t *testing.T) {
	for late, want := range map[time.Duration]time.Duration{0: 0, 50 * time.Millisecond: time.Second, time.Second: 5 * time.Second} {
		var d members.OverloadMonitor
		d.RecordLateness(time.Unix(1000, 0), late)
		if d.PingTimeout() != want {
			t.Errorf("late by %s: patience %s, want %s", late, d.PingTimeout(), want)
		}
	}
}
