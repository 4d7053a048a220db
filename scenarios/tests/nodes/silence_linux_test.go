package nodes_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// startUnpluggable starts a cluster with the timing of real ones, in which each node has a network namespace.
func startUnpluggable(t testing.TB, nodes int, cfg lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	rig.NeedNetwork(t)
	cfg.Profile = "lan"
	cfg.Network = true
	_, l := rig.StartLab(t, nodes, cfg)
	ctx := rig.Deadline(t, 20*time.Minute)
	rig.AwaitActing(ctx, t, l)
	return ctx, l
}

// dropping has the firewall of n drop the packets that match, until the returned function is called.
func dropping(ctx context.Context, t testing.TB, n *lab.Node, match string) (mend func()) {
	t.Helper()
	const rules = "*filter\n%s INPUT ! -i lo %s -j DROP\n%[1]s OUTPUT ! -o lo %s -j DROP\nCOMMIT\n"
	apply := func(verb string) {
		cmd := n.Command(ctx, "iptables-restore", "--noflush")
		cmd.Stdin = strings.NewReader(fmt.Sprintf(rules, verb, match))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("change the firewall of %s: %v: %s", n.Name, err, out)
		}
	}
	apply("-I")
	return func() { apply("-D") }
}

// stall stops the agent of n and keeps its kernel from answering, as in a stalled virtual machine, until the returned function is called.
func stall(ctx context.Context, t testing.TB, l *lab.Lab, n *lab.Node) (resume func()) {
	t.Helper()
	must(t, l.Pause(n))
	mend := dropping(ctx, t, n, "")
	return func() {
		mend()
		must(t, l.Resume(n))
	}
}

// runningPIDs returns the processes of the running tasks of web that the witness knows, except those on the given nodes.
func runningPIDs(ctx context.Context, t testing.TB, witness *lab.Node, except ...api.NodeID) (pids []int) {
	t.Helper()
	tasks, err := witness.Service().Tasks(ctx, api.TaskFilter{Job: "web", State: api.Running})
	must(t, err)
	for _, task := range tasks {
		if !slices.Contains(except, task.Node) {
			pids = append(pids, task.PID)
		}
	}
	return pids
}

// placeWeb runs three tasks of the job web. It returns a victim that has one of them, and another node.
func placeWeb(ctx context.Context, t testing.TB, l *lab.Lab) (witness, victim *lab.Node) {
	t.Helper()
	nodes := l.Nodes()
	rig.Place(ctx, t, l, nodes[0], rig.Sleeper("web", 3), rig.Patience)

	owner := rig.TasksOf(ctx, t, nodes[0], "web")[0].Node
	victim = nodes[slices.IndexFunc(nodes, func(n *lab.Node) bool { return n.ID() == owner })]
	return rig.Others(l, victim)[0], victim
}

// countEvents counts the events of a type that the witness has.
func countEvents(ctx context.Context, t testing.TB, witness *lab.Node, kind api.EventType) (count int) {
	t.Helper()
	must(t, witness.Service().Events(ctx, api.EventFilter{Since: time.Unix(1, 0), Until: time.Now()}, func(e api.Event) error {
		if e.Type == kind {
			count++
		}
		return nil
	}))
	return count
}

func TestStalledMachineKeepsItsTasks(t *testing.T) {
	t.Parallel()
	ctx, l := startUnpluggable(t, 3, lab.Config{})
	witness, victim := placeWeb(ctx, t, l)
	originals := runningPIDs(ctx, t, witness)

	resume := stall(ctx, t, l, victim)
	rig.Eventually(ctx, t, "the task runs elsewhere", rig.Patience, func(ctx context.Context) error {
		if got := runningPIDs(ctx, t, witness, victim.ID()); len(got) != 3 {
			return fmt.Errorf("got the processes %v on the other nodes, want three", got)
		}
		return nil
	})
	resume()

	rig.Eventually(ctx, t, "the original stays", rig.Patience, func(ctx context.Context) error {
		if got := runningPIDs(ctx, t, witness); !slices.Equal(got, originals) {
			return fmt.Errorf("got the processes %v, want %v", got, originals)
		}
		return nil
	})
	if got := countEvents(ctx, t, witness, api.EventNodeSilent); got == 0 {
		t.Error("got no event node.silent, want one")
	}
}
