package presence_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// countHalted returns how many of the nodes the observer takes for halted.
func countHalted(observer *memberNode, nodes []*memberNode) (count int) {
	for _, n := range nodes {
		if observer.RouteTo(n.cfg.ID).Halted {
			count++
		}
	}
	return count
}

// neverHalted fails the test if the observer takes any of the nodes for halted during that time.
func neverHalted(t *testing.T, lasts time.Duration, observer *memberNode, nodes []*memberNode) {
	t.Helper()
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if got := countHalted(observer, nodes); got != 0 {
			t.Fatalf("got %d halted members, want none", got)
		}
	}
}

// haltingFaults end the agents of the named hosts.
var haltingFaults = map[string]func(t *testing.T, net *memnet.Net, names ...string){
	"killed":    func(_ *testing.T, net *memnet.Net, names ...string) { net.Kill(names...) },
	"unplugged": func(_ *testing.T, net *memnet.Net, names ...string) { net.Unplug(names...) },
	"frozen": func(t *testing.T, net *memnet.Net, names ...string) {
		net.Kill(names...)
		for _, name := range names {
			port, err := net.Node(name).Listen(memnet.PeerPort) // nothing accepts its connections
			testkit.Must(t, err)
			t.Cleanup(func() { _ = port.Close() })
		}
	},
}

func TestMostMembersHalt(t *testing.T) {
	for name, fault := range haltingFaults {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, 5, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
				time.Sleep(10 * time.Second) // until all nodes are connected
				last, victims := nodes[0], nodes[1:]

				fault(t, net, "n01", "n02", "n03", "n04")
				took := within(t, 14*time.Second, "all four are halted", func() bool { return countHalted(last, victims) == 4 })
				t.Log("halted after", took)

				for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
					if got := countHalted(last, victims); got != 4 {
						t.Fatalf("got %d halted members while Serf catches up, want 4", got)
					}
				}

				net.Partition([]string{last.name})
				within(t, 15*time.Second, "the evidence lapses", func() bool { return countHalted(last, victims) == 0 })
			})
		})
	}
}

// When a partition ends, the other side accepts connections while Serf still lists it as failed.
func TestPartitionHaltsNobody(t *testing.T) {
	inCluster(t, 1, 5, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		alone := nodes[0]
		net.Partition([]string{alone.name})
		neverHalted(t, 2*time.Minute, alone, nodes)
		if got := alone.alive(); got != 1 {
			t.Fatalf("got %d live members, want 1", got)
		}

		net.Heal()
		for _, n := range nodes[1:] {
			net.BlockPort(alone.name, n.name, memnet.GossipPort)
			net.BlockPort(n.name, alone.name, memnet.GossipPort)
		}
		neverHalted(t, time.Minute, alone, nodes)
	})
}

func TestHaltEndsWithReturn(t *testing.T) {
	inCluster(t, 1, 5, presence.ProfileLAN, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		observer, victim := nodes[0], nodes[4]
		net.Unplug(victim.name)
		victim.stop(t)
		time.Sleep(time.Minute)
		if got := countHalted(observer, nodes); got != 1 {
			t.Fatalf("got %d halted members, want 1", got)
		}

		net.PlugIn(victim.name)
		nodes[4] = startSim(t, net, victim.name, presence.ProfileLAN, victim.cfg.Seeds...)
		within(t, 30*time.Second, "the node is back", func() bool { return allSee(nodes, 5) })
		net.Partition([]string{victim.name})
		neverHalted(t, time.Minute, observer, nodes)
	})
}

// After a power cut of all nodes, the one that comes back knows the others only from its peer book.
func TestUnseenMemberIsHalted(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		net := memnet.New(1)
		nodes := startSims(t, net, 2, presence.ProfileLAN)
		book := filepath.Join(t.TempDir(), "peers.json")
		start := func() *memberNode {
			cfg := simConfig(t, net, "last", presence.ProfileLAN, fmt.Sprintf("%s:%d", net.Node("n00").Addr(), memnet.GossipPort))
			cfg.BookPath = book
			return startMember(t, cfg)
		}

		last := start()
		time.Sleep(10 * time.Second)
		net.Unplug("last", "n00", "n01")
		last.stop(t)

		net.PlugIn("last")
		last = start()
		within(t, 25*time.Second, "both are halted", func() bool { return countHalted(last, nodes) == 2 })
		stopSims(t, append(nodes, last))
	})
}
