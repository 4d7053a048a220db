package nodes_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// placeEvenly is like place, but gives each node the same number of tasks. Otherwise a node whose bid is
// late would get none, and a task would move there a minute later.
func placeEvenly(ctx context.Context, t testing.TB, lab *lab.Lab, n *lab.Node, j api.Job) {
	t.Helper()
	limited := j
	limited.MaxPerNode = j.Replicas / len(lab.Nodes())
	rig.Place(ctx, t, lab, n, limited, rig.Patience)

	_, err := n.Service().Put(ctx, j, api.WriteOptions{})
	must(t, err)
}
