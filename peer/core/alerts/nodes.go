package alerts

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// aboutNodes returns the alerts about nodes, in any order.
func aboutNodes(in Input) (out []api.Alert) {
	w := in.World
	for _, n := range w.Nodes {
		if Away(w, n) {
			name := w.NameOf(n.ID)
			out = append(out, api.Alert{
				ID: ID(api.AlertNodeAway, n.ID.Short()), Kind: api.AlertNodeAway, About: "node " + name, Node: name, Since: n.AbsentSince,
				Message: fmt.Sprintf("node %s does not answer", name), Command: "orch nodes",
			})
		}
	}
	return out
}

// Away reports whether the list says that n is away. That alert counts the tasks that wait for n, so they need none of their own.
func Away(w *world.World, n *world.Node) bool {
	return n.Member && !n.Left && n.PresenceAt(w.Now, 0) == world.Gone
}
