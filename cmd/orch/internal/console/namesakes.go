package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// NameWarnings returns a warning for each name that several live nodes have, and for each unreachable node with the name of a live one.
// Only nodes that are connected to the responding node count as live: the former self of a reinstalled host has its name too, and is
// listed as ready until its failure is detected.
func NameWarnings(nodes []api.Node) (warnings []string) {
	ids := map[string][]string{}
	for _, n := range nodes {
		isDown := n.Status == api.NodeFailed || n.Status == api.NodeLeft || n.Status == api.NodeRestarting
		if n.Reachable && !n.Silent && !isDown {
			ids[n.Name] = append(ids[n.Name], n.ID.Short())
		}
	}

	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if same := ids[name]; len(same) > 1 {
			slices.Sort(same)
			warnings = append(warnings, fmt.Sprintf("%d nodes are named %s (%s), so their tasks and messages are hard to tell apart. "+
				"To rename a node, restart its agent with --name NAME", len(same), name, strings.Join(same, ", ")))
		}
	}

	for _, n := range nodes {
		if live := ids[n.Name]; n.Status == api.NodeFailed && len(live) > 0 {
			warnings = append(warnings, fmt.Sprintf("the name %s stands for both the unreachable node %s and the live node %s",
				n.Name, n.ID.Short(), live[0]))
		}
	}
	return warnings
}
