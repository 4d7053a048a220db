package scenarios_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestHostsDie kills a host as soon as it has acknowledged a job, and later three of the
// other four at once. The last host runs the whole job. It finds the others dead by their
// refused connections: Serf alone would take seconds, and no node is left to confirm it.
func TestHostsDie(t *testing.T) {
	parallel(t)
	ctx, lab := startLab(t, 5, lab.Config{Profile: "lan"})
	nodes := lab.Nodes()
	submit(ctx, t, nodes[0], sleeper("web", 6))
	must(t, lab.KillHost(ctx, nodes[0]))
	settle(ctx, t, lab, "web", 6, patience)

	last := nodes[4]
	var kills errgroup.Group
	for _, n := range nodes[1:4] {
		kills.Go(func() error { return lab.KillHost(ctx, n) })
	}
	must(t, kills.Wait())
	eventually(ctx, t, "the last node says that the others refuse connections", patience, func(ctx context.Context) error {
		seen, err := last.Service().Nodes(ctx)
		if err != nil {
			return err
		}
		refused := 0
		for _, n := range seen {
			if n.Status == api.NodeFailed && strings.Contains(n.Reason, "refused") {
				refused++
			}
		}
		if refused < 3 {
			return fmt.Errorf("it says so of %d: %+v", refused, seen)
		}
		return nil
	})
	settle(ctx, t, lab, "web", 6, patience)
	bringBack(ctx, t, lab, nodes[:4]...)
	settle(ctx, t, lab, "web", 6, patience)
}

// TestPausedNode stops an agent with SIGSTOP. After a second nothing has moved. After longer
// its tasks run elsewhere, and once it goes on, it stops its own copies.
func TestPausedNode(t *testing.T) {
	parallel(t)
	ctx, l := startLab(t, 3, lab.Config{Profile: "lan"}) // which takes about 6 s to find a node dead
	place(ctx, t, l, l.Nodes()[0], sleeper("web", 6), patience)
	victim, before := fullest(ctx, t, l, "web"), copiesOf(t, l, "web")
	for range 2 {
		must(t, l.Pause(victim))
		must(t, lab.Throughout(ctx, time.Second, func() error { return unmoved(t, l, "web", before) }))
		must(t, l.Resume(victim))
		must(t, lab.Throughout(ctx, time.Second, func() error { return unmoved(t, l, "web", before) }))
	}
	must(t, l.Pause(victim))
	serves(ctx, t, l, "web", 6, others(l, victim))
	must(t, l.Resume(victim))
	settle(ctx, t, l, "web", 6, patience)
}

// fullest is the living node with most tasks of a job.
func fullest(ctx context.Context, t testing.TB, l *lab.Lab, job string) *lab.Node {
	t.Helper()
	alive := l.Alive()
	held := map[api.NodeID]int{}
	for _, task := range tasksOf(ctx, t, alive[0], job) {
		held[task.Node]++
	}
	return slices.MaxFunc(alive, func(a, b *lab.Node) int { return held[a.ID()] - held[b.ID()] })
}

// median is the middle value, or the lower of the two in the middle.
func median[T cmp.Ordered](d []T) T {
	d = slices.Sorted(slices.Values(d))
	return d[(len(d)-1)/2]
}
