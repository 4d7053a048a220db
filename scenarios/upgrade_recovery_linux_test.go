package scenarios_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/releasetest"
)

// Release 0.6.0 announces the shutdown of a host as a restart of its agent. A newer node has to tell
// the two apart, and must start spares only for the tasks that may run twice.
func TestRecoveryBesideAnOlderNode(t *testing.T) {
	parallel(t)
	release := releasetest.V06.Binary(t)
	var upgraded atomic.Bool
	ctx, l := startUnpluggable(t, 2, lab.Config{BinaryOf: func(node string) string {
		if node == "n1" && upgraded.Load() {
			return ""
		}
		return release
	}})
	newer, older := l.Nodes()[0], l.Nodes()[1]

	// All tasks run on the older node, and are free to leave it. A spare needs a node without a replica.
	web := sleeper("web", 2)
	web.Pack = true // keeps the replicas from spreading
	place(ctx, t, l, newer, onlyOn(older, web), patience)
	typist(ctx, t, l, newer)(0, "update", "web", "--constraint", "")
	place(ctx, t, l, newer, onlyOn(older, sleeper("worker", 1)), patience)
	typist(ctx, t, l, newer)(0, "update", "worker", "--constraint", "")
	originals := runningInstances(ctx, t, l)

	// The first of these restarts is the upgrade.
	upgraded.Store(true)
	for _, n := range []*lab.Node{newer, older} {
		must(t, l.Terminate(ctx, n))
		bringBack(ctx, t, l, n)
		settle(ctx, t, l, "web", 2, patience)
		if got := runningInstances(ctx, t, l); !slices.Equal(got, originals) {
			t.Fatalf("after a restart of %s: got %v, want %v", n.Name, got, originals)
		}
	}

	// The host stops answering, but its tasks survive, so a spare of the worker would be a duplicate.
	must(t, l.Terminate(ctx, older))
	mend := dropping(ctx, t, older, "")
	eventually(ctx, t, "the spare runs", patience, func(ctx context.Context) error {
		if got := runningPIDs(ctx, t, newer, older.ID()); len(got) != 1 {
			return fmt.Errorf("got the processes %v on the newer node, want one", got)
		}
		return nil
	})
	mend()

	bringBack(ctx, t, l, older)
	settle(ctx, t, l, "web", 2, patience)
	settle(ctx, t, l, "worker", 1, patience)
	if got := taskAt(ctx, t, newer, "worker.0"); got.Epoch != 1 || got.State != api.Running {
		t.Errorf("got %s %s on %s, want the first attempt running", got.Attempt, got.State, got.NodeName)
	}
}

// runningInstances lists the attempts that have a process or container, with their nodes.
func runningInstances(ctx context.Context, t *testing.T, l *lab.Lab) (names []string) {
	t.Helper()
	all, err := l.Instances(ctx)
	must(t, err)
	for _, instance := range all {
		names = append(names, fmt.Sprintf("%s@%d on %s", instance.Task, instance.Epoch, l.NodeByID(instance.Node).Name))
	}
	slices.Sort(names)
	return names
}
