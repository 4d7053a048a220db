package plan_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Tasks leave nodes that may not run them any more, as many at a time as the job allows.
func TestPlanMovesMisplacedTasks(t *testing.T) {
	label := func(w *planWorld, zones ...string) {
		for i, zone := range zones {
			w.node(i, func(n *world.Node) {
				n.Name, n.Record = "n"+string(rune('0'+i)), &record.Member{Labels: map[string]string{"zone": zone}}
			})
		}
	}
	constrain := func(w *planWorld) { w.job.Spec.Constraints = []string{"node.labels.zone==eu"} }
	crowd := func(w *planWorld, most int) {
		w.job.Spec.MaxPerNode = most
		for i := range 3 {
			w.put(w.job, i, 1, w.owner[0], api.Running)
		}
	}
	for _, tt := range []struct {
		name   string
		change func(*planWorld)
		want   []string
	}{
		{"the labels of the nodes are not known yet", constrain, nil},
		{"all nodes meet the constraint", func(w *planWorld) { constrain(w); label(w, "eu", "EU", "eu") }, nil},
		{"two nodes do not meet it", func(w *planWorld) { constrain(w); label(w, "eu", "us", "asia") },
			[]string{"move web[1]: n1 does not meet the constraint node.labels.zone==eu (has zone=us)"}},
		{"two at a time", func(w *planWorld) { constrain(w); label(w, "us", "us", "us"); w.job.Spec.MaxParallel = 2 },
			[]string{"move web[0 1]: n0 does not meet the constraint node.labels.zone==eu (has zone=us)"}},
		{"a node has as many as it may", func(w *planWorld) { crowd(w, 3) }, nil},
		{"a node has two more than it may", func(w *planWorld) { crowd(w, 1) },
			[]string{"move web[1]: its node exceeds the per-node limit of 1 for web"}},
		{"one of the two moves at the moment", func(w *planWorld) {
			crowd(w, 1)
			w.put(w.job, 1, 2, w.owner[1], api.Starting)
			w.recent(1)
		}, nil},
	} {
		w := newPlanWorld()
		tt.change(w)
		if got := nodetest.Strings(w.plan()); !slices.Equal(got, tt.want) {
			t.Errorf("%s: the plan is %q, want %q", tt.name, got, tt.want)
		}
	}
}
