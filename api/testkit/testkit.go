// Package testkit has helpers that the tests of many packages share.
package testkit

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sys/unix"
)

// Soon is the timeout of tests that wait for something. It is far beyond what anything takes on a loaded machine.
const Soon = time.Minute

// Must ends the test if err is not nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Await ends the test unless ok returns true within Soon. It asks every few milliseconds.
func Await(t testing.TB, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(Soon); !ok(); <-tick.C {
		if time.Now().After(end) {
			t.Fatalf("not within %s: %s", Soon, what)
		}
	}
}

// PauseAfterCommand returns how long to pause before a command that took so long is polled again. Starting a process costs far more CPU
// time than a request does, and many tests poll at once. The pause grows with the load, so that polls do not slow down what they wait for.
func PauseAfterCommand(took time.Duration) time.Duration {
	return min(max(5*took, 100*time.Millisecond), 2*time.Second)
}

// Quiet returns a log that nobody reads.
func Quiet() *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return log
}

// CPUTime returns the processor time of this process until now, which other processes do not change
// much. That of its children does not count.
func CPUTime(t testing.TB) time.Duration {
	t.Helper()
	var u unix.Rusage
	Must(t, unix.Getrusage(unix.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Listen listens on a free port of loopback until the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// Nobody returns an address of loopback that refuses connections until the test ends. An open connection has it as its local
// address, so the kernel gives its port to no other test.
func Nobody(t testing.TB) string {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}} // a port that is bound is not shared with other connections
	c, err := dialer.Dial("tcp", Listen(t).Addr().String())
	Must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c.LocalAddr().String()
}

// portsTried keeps FreePort from returning a port again that an engine may not have given up yet.
var portsTried atomic.Int32

// FreePort returns a TCP port that is free on all addresses, and that no other test gets until this one ends. Linux hands out higher
// ports by itself, and the nodes of labs have lower ones. A test claims a port by listening on another one that belongs to it.
func FreePort(t testing.TB) int {
	t.Helper()
	const first, count = 32100, 300
	for range count {
		port := first + (os.Getpid()+int(portsTried.Add(1)))%count
		claim, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port+count))
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = claim.Close() })
		if l, err := net.Listen("tcp", fmt.Sprint(":", port)); err == nil {
			Must(t, l.Close())
			return port
		}
	}
	t.Fatalf("no port from %d to %d is free", first, first+count-1)
	return 0
}
