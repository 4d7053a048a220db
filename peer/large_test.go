package peer_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

var largeNodes = flag.Int("large.nodes", 10, "the size of TestLargeCluster; make bench runs it with 300")

// TestLargeCluster gives each node one task. Then a tenth of the machines lose power, and the agents of another tenth crash. It is no
// benchmark function, since virtual time needs a test.
func TestLargeCluster(t *testing.T) {
	const replicas = 5
	nodes := *largeNodes
	peertest.Test(t, peertest.Options{Silent: true, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		// The conditions of package peertest ask every node at short intervals, which would take most of the time.
		phase := func(what string, begin func(), isOver func() bool) {
			began, cpu := time.Now(), testkit.CPUTime(t)
			begin()
			for !isOver() {
				if time.Since(began) > 5*time.Minute {
					t.Fatalf("%s: not done after five minutes", what)
				}
				time.Sleep(250 * time.Millisecond)
			}
			t.Logf("%s: %s of virtual time, %s of CPU", what, time.Since(began), (testkit.CPUTime(t) - cpu).Round(time.Second))
		}
		allRun := func() bool { return c.Exactly(nodes/replicas*replicas, c.Live())() == "" }

		phase("the nodes join", func() {
			c.Add(peertest.EightCPUs).StartFresh()
			for range nodes - 1 {
				c.Add(peertest.EightCPUs).Start()
				time.Sleep(100 * time.Millisecond) // all handshakes at one instant would not fit into one machine's memory
			}
		}, func() bool {
			return !slices.ContainsFunc(c.Nodes, func(n *peertest.Node) bool { return n.Agent.View().Alive < nodes }) &&
				peertest.Ready(c.Nodes)() == ""
		})
		time.Sleep(10 * time.Second)

		phase("the tasks start", func() {
			for i := range nodes / replicas {
				c.Submit(c.Nodes[0], peertest.Service(fmt.Sprint("web", i), replicas))
			}
		}, allRun)
		time.Sleep(5 * time.Second)

		victims := slices.Collect(slices.Chunk(c.Nodes[1:], nodes/10))
		phase("repair after a power cut", func() {
			c.Net.Partition(peertest.Names(victims[0]))
			c.Crash(victims[0]...)
		}, allRun)
		phase("repair after a crash", func() { c.Crash(victims[1]...) }, allRun)
	})
}
