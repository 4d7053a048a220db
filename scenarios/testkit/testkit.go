// Package testkit has the steps that tests of many packages take.
package testkit

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"golang.org/x/sys/unix"
)

// Soon is far beyond what anything takes on a loaded machine.
const Soon = time.Minute

// Must ends the test if a step of it has failed.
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

// Nobody returns an address of loopback that refuses connections.
func Nobody(t testing.TB) string {
	t.Helper()
	l := Listen(t)
	Must(t, l.Close())
	return l.Addr().String()
}

// FreePort returns a TCP port that was free on all addresses a moment ago.
func FreePort(t testing.TB) int {
	t.Helper()
	l, err := net.Listen("tcp", ":0")
	Must(t, err)
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}
