package replica_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
)

// If nobody waits for the disk, a node's own records are on it within 100 ms. Those that come through the tree wait two seconds, unless
// they can go along.
func TestRecordsOfPeersAreCommittedLazily(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		m := newMesh(t, 2, func(frame) {})
		m.start(t, func(_ int, c *replica.Config) { c.PushToAllUpTo = -1 })
		began := time.Now()
		wantPending := func(at time.Duration, want [2]bool) {
			t.Helper()
			time.Sleep(at - time.Since(began))
			if got := [2]bool{m.nodes[0].Pending(), m.nodes[1].Pending()}; got != want {
				t.Errorf("after %v the nodes have changes to commit: %v, want %v", at, got, want)
			}
		}
		testkit.Must(t, m.nodes[0].PutAsync(numberedJob(0)))
		wantPending(10*time.Millisecond, [2]bool{true, true})
		wantPending(101*time.Millisecond, [2]bool{false, true})
		wantPending(1990*time.Millisecond, [2]bool{false, true})
		wantPending(2010*time.Millisecond, [2]bool{false, false})

		began = time.Now()
		testkit.Must(t, m.nodes[0].PutAsync(numberedJob(1)))
		wantPending(200*time.Millisecond, [2]bool{false, true})
		testkit.Must(t, m.nodes[1].PutAsync(numberedJob(2)))
		wantPending(301*time.Millisecond, [2]bool{true, false})
	})
}
