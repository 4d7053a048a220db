package peer_test

import (
	"crypto/rand"
	"flag"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

var removedJobs = flag.Int("removed.jobs", 0, "the size of TestHeapOfRemovedJobs; make bench runs it with 900")

// TestHeapOfRemovedJobs reports how much memory a job still takes on each node, ten minutes after its removal. It is no benchmark function,
// since virtual time needs a test. It has to run alone, since it measures the whole process. The figure includes the history
// of the fake engines, which is about 400 bytes.
func TestHeapOfRemovedJobs(t *testing.T) {
	const nodes, atOnce, mostBytes = 4, 25, 5000
	if *removedJobs == 0 {
		t.Skip("needs -removed.jobs")
	}

	peertest.Test(t, peertest.Options{Nodes: nodes, Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		heapAfter := func(prefix string, jobs int) int {
			for first := 0; first < jobs; first += atOnce {
				var names []string
				for i := first; i < min(first+atOnce, jobs); i++ {
					names = append(names, fmt.Sprint(prefix, i))
				}
				runAndRemove(c, names)
			}
			time.Sleep(10 * time.Minute)
			c.ForgetStamps()
			return liveHeap()
		}

		before := heapAfter("warm-", atOnce)
		got := (heapAfter("job-", *removedJobs) - before) / *removedJobs / nodes
		t.Logf("%d bytes per removed job and node", got)
		if got > mostBytes {
			t.Errorf("got %d bytes, want at most %d", got, mostBytes)
		}
	})
}

// runAndRemove runs a job of one task under each name, and removes it. The requests have idempotency keys, as those of the CLI do.
func runAndRemove(c *peertest.Cluster, names []string) {
	agent := c.Nodes[0].Agent
	for _, name := range names {
		c.Did(agent.Submit(c.T.Context(), peertest.Service(name, 1), api.WriteOptions{Key: rand.Text()}))
	}
	c.Within(time.Minute, "the tasks run", c.Exactly(len(names), c.Nodes))
	time.Sleep(time.Second)

	for _, name := range names {
		c.Did(agent.Remove(c.T.Context(), name, api.WriteOptions{Key: rand.Text()}))
	}
	c.Within(time.Minute, "the tasks have stopped", c.Exactly(0, c.Nodes))
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its contents for one cycle

	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}
