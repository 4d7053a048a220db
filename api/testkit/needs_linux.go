package testkit

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// EnterNetwork moves the calling goroutine into a new network namespace, which has only loopback. It skips the test unless it may create
// and configure one.
func EnterNetwork(t testing.TB) {
	t.Helper()
	what, err := enterNetwork()
	Need(t, what, err)
}

// NeedNetwork skips the test if [EnterNetwork] would. It is for tests whose child processes get the namespace.
func NeedNetwork(t testing.TB) {
	t.Helper()
	var what string
	done := make(chan error)
	go func() {
		var err error
		what, err = enterNetwork()
		done <- err
	}()

	err := <-done
	Need(t, what, err)
}

// enterNetwork does the work of [EnterNetwork]. With an error, it returns what the failed step needs.
func enterNetwork() (needs string, err error) {
	runtime.LockOSThread() // never unlocked, so that the namespace ends with the goroutine
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return "CAP_SYS_ADMIN, to create a network namespace", err
	}
	return "CAP_NET_ADMIN, to configure a network namespace", raiseLoopback()
}

func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)

	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback)
}
