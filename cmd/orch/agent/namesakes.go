package agent

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// nameCheckAfter is how long after its start the agent compares its name with those of the other nodes, which must connect first.
const nameCheckAfter = 3 * time.Second

// warnOfNamesakes logs a warning if another live node has the name of this one.
func (a *agent) warnOfNamesakes(ctx context.Context) {
	nodes, _ := a.node.Nodes(ctx) // orch nodes and orch status warn too
	nodes = slices.DeleteFunc(nodes, func(n api.Node) bool { return n.Name != a.name() })
	for _, warning := range console.NameWarnings(nodes) {
		a.Log.Warn(warning)
	}
}
