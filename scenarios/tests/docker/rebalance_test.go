package docker_test

import (
	"context"
	"testing"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerRebalance gives containers to a node that has joined after they were placed. The engine starts each new container before
// the old one ends, the others are left alone, and a second run moves nothing.
func TestDockerRebalance(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartDocker(t, 1, lab.Config{})
	first := l.Nodes()[0]
	web := ownNetwork(rig.Boxes(t, "web", 4, "listen", "80"))
	web.Update.Monitor = new(api.Duration(time.Second))
	web.FailoverAfter = api.Duration(time.Second) // turns off automatic moves
	rig.Place(ctx, t, l, first, web, rig.EngineTime)
	before := births(ctx, t, l)
	must(t, l.Start(ctx, 1))
	second := l.Nodes()[1]
	rig.AwaitGateway(ctx, t, l, second)

	watching, stop := context.WithCancel(ctx)
	defer stop()
	messages, faults := l.Engine().Events(watching, events.ListOptions{
		Since:   time.Now().Format(time.RFC3339Nano),
		Filters: filters.NewArgs(filters.Arg("label", "orch.job=web"), filters.Arg("event", "start"), filters.Arg("event", "die")),
	})
	types := rig.Typist(ctx, t, l, first)
	rig.Says(t, "the rebalance", types(0, "rebalance").Stderr, "moved from")
	rig.Settle(ctx, t, l, "web", 4, rig.EngineTime)
	if got := rig.On(ctx, t, first, "web"); got[first.ID()] != 2 || got[second.ID()] != 2 {
		t.Fatalf("got %v tasks on the nodes, want 2 on each", got)
	}
	started := map[string]bool{}
	for ended := 0; ended < 2; {
		select {
		case err := <-faults:
			t.Fatalf("events of the engine: %v", err)
		case m := <-messages:
			switch task := m.Actor.Attributes["orch.task"]; {
			case l.NodeByID(api.NodeID(m.Actor.Attributes["orch.node"])) == nil: // other tests share the engine
			case m.Action == events.ActionStart:
				started[task] = true
			case !started[task]:
				t.Fatalf("the container of %s has ended before its successor started", task)
			default:
				ended++
			}
		}
	}
	for c, born := range births(ctx, t, l) {
		if c.node == first.ID() && born != before[c] {
			t.Errorf("%s has stayed on its node: got the start time %s, want %s", c.task, born, before[c])
		}
	}
	rig.Says(t, "the second run", types(0, "rebalance").Stderr, "nothing to move")
}
