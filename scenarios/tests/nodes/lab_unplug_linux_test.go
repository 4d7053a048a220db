package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// An unplugged node neither closes its connections nor refuses new ones nor answers ARP, until it is restarted.
func TestUnpluggedNodeIsSilent(t *testing.T) {
	rig.Parallel(t)
	rig.NeedNetwork(t)
	ctx, l := rig.StartLab(t, 2, lab.Config{Network: true})
	survivor, victim := l.Nodes()[0], l.Nodes()[1]

	// The connection comes after the pause, so that the agent cannot close it for being idle.
	must(t, l.Pause(victim))
	open, err := survivor.Dial(ctx, victim.GossipAddr())
	must(t, err)
	defer open.Close()

	must(t, l.UnplugHosts(ctx, func() {}, victim))
	must(t, l.Mend(ctx)) // mending cuts restores no power

	must(t, open.SetReadDeadline(time.Now().Add(500*time.Millisecond)))
	if _, err := open.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("an open connection: got %v, want a timeout", err)
	}

	for from, to := range map[*lab.Node]*lab.Node{survivor: victim, victim: survivor} {
		brief, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		_, err := from.Dial(brief, to.GossipAddr())
		cancel()
		if !os.IsTimeout(err) && !errors.Is(err, syscall.EHOSTUNREACH) {
			t.Errorf("a new connection from %s: got %v, want no answer", from.Name, err)
		}
	}

	rig.Eventually(ctx, t, "the address lookup fails", rig.Patience, func(ctx context.Context) error {
		brief, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if _, err := survivor.Dial(brief, victim.GossipAddr()); !errors.Is(err, syscall.EHOSTUNREACH) {
			return fmt.Errorf("got %v, want EHOSTUNREACH", err)
		}
		return nil
	})

	must(t, l.Restart(ctx, victim))
	must(t, l.AwaitReady(ctx))
}
