package presence_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
)

// Two nodes hear nothing of a third one for a moment. The one whose timers were late pings it once
// more, and does not take it for failed. When the third node is really gone, this costs the late
// one a few seconds.
func TestSimOverloadedNodeAsksOnceMore(t *testing.T) {
	inCluster(t, 7, 3, presence.ProfileFast, func(t *testing.T, net *memnet.Net, nodes []*memberNode) {
		time.Sleep(5 * time.Second)
		late, inTime, third := nodes[0], nodes[1], nodes[2]
		failed := func(n *memberNode) bool { return n.statusOf(third.cfg.ID) == "failed" }

		late.BeLate(200 * time.Millisecond)
		net.Partition([]string{third.name})
		within(t, 10*time.Second, "the node in time believes Serf", func() bool { return failed(inTime) })
		net.Heal()
		within(t, 30*time.Second, "the third is alive to all", func() bool {
			if failed(late) {
				t.Fatal("the late node takes the third for failed, though it answers")
			}
			return allSee(nodes, 3)
		})

		late.BeLate(200 * time.Millisecond)
		net.Partition([]string{third.name})
		within(t, 10*time.Second, "the node in time believes Serf", func() bool { return failed(inTime) })
		took := within(t, 10*time.Second, "the late node believes Serf as well", func() bool { return failed(late) })
		if took > 6*time.Second {
			t.Errorf("this took %v more, want little more than the 4s of a ping", took)
		}
	})
}
