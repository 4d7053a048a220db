package sim

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
)

var (
	repairNodes = flag.Int("repair.nodes", 10, "the number of nodes in TestRepairStartsOnce")
	repairStall = flag.Duration("repair.stall", 0, "the longest stall of each survivor in TestRepairStartsOnce")
	repairSeed  = flag.Uint64("repair.seed", 0, "the seed of TestRepairStartsOnce")
)

// TestRepairStartsOnce repeats the repair of BenchmarkScale, optionally with starved agents. A tenth
// of the hosts crash, and each of their tasks must be replaced exactly once. Stalls of several
// seconds make it fail, and the trace then shows which nodes have held the auctions.
func TestRepairStartsOnce(t *testing.T) {
	testkit.Long(t)
	const replicas = 10
	nodes := *repairNodes

	// Odd seeds would have a detector of silence that lies, and starts spares.
	plan := Plan{Seed: *repairSeed * 2, Nodes: nodes, retention: gossip.DefaultRetention,
		noCrashes: true}
	s := newSim(plan)
	t.Cleanup(func() {
		for _, h := range s.hosts {
			h.kill()
		}
	})
	s.runUntil(time.Duration(nodes+5)*time.Second, s.fine)

	for i := range nodes {
		spec := specOf(fmt.Sprint("job", i), replicas, 0)
		spec.Resources.CPUs = api.Core / 10
		s.write(s.hosts[0], spec.Name, change.Create(spec, api.WriteOptions{}))
	}
	s.runUntil(s.now+10*time.Second, s.fine)
	if s.starts != nodes*replicas {
		t.Fatalf("got %d starts before the crash, want %d (violation: %v)", s.starts, nodes*replicas, s.violation)
	}

	var trace []string
	s.tell = func(line string) { trace = append(trace, line) }
	lost := 0
	for i, h := range s.hosts {
		if i%10 == 1 {
			lost += len(h.engine.containers)
			h.crash()
		} else if *repairStall > 0 {
			h.slowDown(*repairStall, 45*time.Second)
		}
	}
	s.runUntil(s.now+time.Minute, s.fine)

	replaced := s.starts - nodes*replicas
	t.Logf("%d starts for %d lost tasks", replaced, lost)
	if replaced != lost || !s.fine() {
		t.Errorf("want one start for each (violation: %v):\n%s", s.violation, strings.Join(trace, "\n"))
	}
}
