package replica_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
)

// An idle node writes rarely, but often enough to find a failing device, and to know after a power cut roughly when it last synced.
func TestIdleNodeWritesEveryFewMinutes(t *testing.T) {
	for name, nodes := range map[string]int{"alone": 1, "with a peer": 2} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { watchIdleWrites(t, nodes) })
		})
	}
}

func watchIdleWrites(t *testing.T, nodes int) {
	const probeEvery, shortest, longest = 16 * time.Second, 220 * time.Second, 275 * time.Second

	var path string
	m := newMesh(t, nodes, func(frame) {})
	m.start(t, func(_ int, c *replica.Config) { path, c.SyncEvery = c.Path, 10*time.Second })
	node := m.nodes[nodes-1]
	if err := node.TouchDisk(); err != nil {
		t.Skipf("only writes can probe this file system: %v", err)
	}
	time.Sleep(90 * time.Second) // until the writes of the start are over

	var wroteAt []time.Time
	for range 20 * time.Minute / probeEvery {
		transactions, progress := node.Transactions(), node.DiskState().Progress
		node.ProbeDisk()
		time.Sleep(probeEvery)
		if node.DiskState().Progress == progress {
			t.Fatal("got no access to the disk, want one for each probe")
		}
		if node.Transactions() != transactions {
			wroteAt = append(wroteAt, time.Now())
		}
	}

	if len(wroteAt) < 4 {
		t.Fatalf("got %d writes in 20 minutes, want at least 4", len(wroteAt))
	}
	for i, at := range wroteAt[1:] {
		if gap := at.Sub(wroteAt[i]); gap < shortest || gap > longest {
			t.Errorf("got %v between two writes, want %v to %v", gap, shortest, longest)
		}
	}

	_, stored, err := replica.ReadStore(t.Context(), path)
	testkit.Must(t, err)
	if lag := time.Duration(node.Meta().LastSync-stored.LastSync) * time.Millisecond; lag > longest {
		t.Errorf("the stored time of the last sync is %v behind, want at most %v", lag, longest)
	}
}
