package nodes_test

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestRebalance gives tasks to a node that was down when they were placed. Each task has a process all the while, and a second run moves
// nothing.
func TestRebalance(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	asked, returning := l.Nodes()[0], l.Nodes()[2]
	must(t, l.KillHost(ctx, returning))
	web := rig.Sleeper("web", 6)
	web.Update.Monitor = new(api.Duration(time.Second))
	web.FailoverAfter = api.Duration(time.Second) // turns off automatic moves
	types := rig.Typist(ctx, t, l, asked)
	_, err := asked.Service().Submit(ctx, web, api.WriteOptions{})
	must(t, err)
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
	rig.BringBack(ctx, t, l, returning)
	rig.Says(t, "the dry run", types(0, "rebalance", "--dry-run").Stdout, returning.Name, "planned")

	watching, stop := context.WithCancel(ctx)
	defer stop()
	fewest := make(chan int, 1)
	go func() {
		least := web.Replicas
		for lab.Pause(watching, 20*time.Millisecond) == nil {
			if all, err := l.Instances(ctx); err == nil {
				served := map[string]bool{}
				for _, one := range all {
					served[one.Task] = true
				}
				least = min(least, len(served))
			}
		}
		fewest <- least
	}()
	rig.Says(t, "the rebalance", types(0, "rebalance").Stderr, "moved from")
	stop()
	if got := <-fewest; got != web.Replicas {
		t.Errorf("got a moment in which only %d tasks had a process, want %d", got, web.Replicas)
	}
	rig.Settle(ctx, t, l, "web", 6, rig.Patience)
	on := map[string]int{}
	for _, task := range rig.TasksOf(ctx, t, asked, "web") {
		on[task.NodeName]++
	}
	if on[returning.Name] != 2 || on[asked.Name] != 2 {
		t.Errorf("got %v tasks on the nodes, want 2 on each", on)
	}
	rig.Says(t, "the second run", types(0, "rebalance").Stderr, "nothing to move")
}
