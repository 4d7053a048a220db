package rig

import (
	"context"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

var PebbleBinary = sync.OnceValues(func() (string, error) { return Build("pebble", "../rig/pebble") })

// InNamespace calls do in the network namespace that has that file.
func InNamespace(file string, do func() error) error {
	ns, err := os.Open(file)
	if err != nil {
		return err
	}
	defer ns.Close()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // for good, so that the thread ends in that namespace
		err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			err = do()
		}
		done <- err
	}()
	return <-done
}

// These prefixes run a command as another user. The group 4242 owns Docker's socket.
const (
	AsNobody       = "setpriv --reuid 65534 --regid 65534 --clear-groups "
	AsSudoCaller   = "setpriv --reuid 4100 --regid 4100 --clear-groups "
	AsListedMember = "setpriv --reuid 4201 --regid 4201 --clear-groups " // only /etc/group has the membership
	AsLDAPMember   = "setpriv --reuid 4202 --regid 4202 --groups 4242 "  // only the process has it
)

// The uplinks of homes. Tests lose no packets: with loss, each outcome is only likely.
var (
	SlowUplink  = lab.Uplink{RoundTrip: 80 * time.Millisecond}
	LossyUplink = lab.Uplink{RoundTrip: 80 * time.Millisecond, Loss: 0.01}
)

// NothingToPrivate fails the test if a server has sent a packet to a private address.
func NothingToPrivate(t testing.TB, in *lab.Internet) {
	t.Helper()
	if got, err := in.PacketsToPrivate(context.WithoutCancel(t.Context())); err != nil || len(got) > 0 {
		t.Errorf("packets from servers to private addresses: got %v, %v, want none", got, err)
	}
}
