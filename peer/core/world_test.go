package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/internal/coretest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node remembers what its turns have seen of another one. Whoever looks in between changes nothing.
func TestLooksChangeNothing(t *testing.T) {
	now := coretest.Now
	others := []members.Member{{ID: "a", Boot: "b1"}}
	c, _, _ := aCore(t, now, &others)
	others = append(others, members.Member{ID: "b", Boot: "b2", Status: members.Alive, Since: now, Tags: map[string]string{"s": world.StateReady, "d": "fake"}})
	if !c.World(now).Nodes["b"].JustReturned {
		t.Error("a node that has just begun to act is not back")
	}
	others[1].Tags = map[string]string{"s": world.StateReady}
	now = now.Add(time.Minute)
	if b := c.World(now).Nodes["b"]; !b.JustReturned || len(b.LostDrivers) > 0 {
		t.Errorf("after a look: back %t, lost %v; want what a node shows that no turn has seen", b.JustReturned, b.LostDrivers)
	}
	turn(c, now)
	if b := c.World(now.Add(time.Minute)).Nodes["b"]; b.JustReturned {
		t.Error("a minute after the first turn that saw the node, it still counts as just back")
	}
}
