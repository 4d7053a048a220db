package listens

import (
	"net"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"
)

// TestPoll checks that a task that does not listen gets no further full poll, and that the next poll still finds its first port, and then
// a port that has replaced it.
func TestPoll(t *testing.T) {
	runtime.LockOSThread() // never unlocked, so that the thread ends with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skipf("no network namespace for user %d: %v", os.Geteuid(), err)
	}
	began := time.Now()
	polled := &task{pid: syscall.Gettid(), firstPoll: began}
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
