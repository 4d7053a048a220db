package listens

import (
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestPoll checks that a task that does not listen gets no further full poll, and that the next poll still finds its first port, and then
// a port that has replaced it.
func TestPoll(t *testing.T) {
	testkit.EnterNetwork(t)
	began := time.Now()
	polled := &task{pid: syscall.Gettid(), counters: openCounters(syscall.Gettid()), firstPoll: began}
	polled.poll(began)
	now := began.Add(time.Minute)
	polled.poll(now)
	if !polled.lastFullPoll.Equal(began) {
		t.Errorf("got a full poll after %s without a new socket, want none", polled.lastFullPoll.Sub(began))
	}
	for _, step := range []struct {
		port  uint16
		after time.Duration
	}{{80, leastPause}, {81, time.Minute}} {
		l, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: int(step.port)})
		if err != nil {
			t.Fatal(err)
		}
		now = now.Add(step.after)
		polled.poll(now)
		l.Close()
		if got, want := polled.ports, []uint16{step.port}; !slices.Equal(got, want) {
			t.Errorf("got the ports %d, want %d", got, want)
		}
	}
}

// TestOldTask checks that the next poll of an old task finds a new port, and that only the refusal of a known port causes a full poll.
func TestOldTask(t *testing.T) {
	testkit.EnterNetwork(t)
	now := time.Now()
	polled := &task{pid: syscall.Gettid(), counters: openCounters(syscall.Gettid()), firstPoll: now.Add(-time.Hour)}
	var want []uint16
	for _, port := range []uint16{80, 81} {
		l, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: int(port)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		want = append(want, port)
		for range 3 {
			now = now.Add(mostPause)
			polled.poll(now)
			if !slices.Equal(polled.ports, want) {
				t.Errorf("got the ports %d, want %d", polled.ports, want)
			}
		}
	}

	tracker := NewTracker()
	tracker.tasks["id"] = polled
	for _, port := range []uint16{82, 81} {
		tracker.NoteRefused(netip.AddrPortFrom(polled.address, port))
		if got, want := polled.lastFullPoll.IsZero(), port == 81; got != want {
			t.Errorf("a full poll is due after a refusal of port %d: got %t, want %t", port, got, want)
		}
	}
}
