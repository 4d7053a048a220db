package alerts

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NarrowPaths returns a condition for each member whose network path to this node drops large packets.
func NarrowPaths(w *world.World) (out []Condition) {
	for id, n := range w.Nodes {
		if n.IsMember() && n.PathNarrow {
			out = append(out, Condition{Fact: NarrowPath{id}})
		}
	}
	return out
}

// narrowPathsAlert returns a single alert for all network paths that drop large packets, or nil if there are none. The paths are combined
// because one router can affect many of them, and the nodes cannot tell which end is at fault.
func narrowPathsAlert(in Input) []api.Alert {
	w := in.World
	isMember := func(id api.NodeID) bool { return w.Nodes[id] != nil && w.Nodes[id].IsMember() }
	a := api.Alert{ID: ID(api.AlertPathMTU), Kind: api.AlertPathMTU, About: "cluster", Command: reason.ShowNodes}

	var pairs []string
	for id, conditions := range in.Reports {
		for path, since := range facts[NarrowPath](conditions) {
			if !isMember(id) || !isMember(path.To) {
				continue
			}
			from, to := w.NameOf(id), w.NameOf(path.To)
			pairs = append(pairs, min(from, to)+" and "+max(from, to))
			if a.Since.IsZero() || since.Before(a.Since) {
				a.Since = since
			}
		}
	}

	if len(pairs) == 0 {
		return nil
	}
	a.Message = reason.New(reason.LargePacketsDropped, formatNames(pairs)).String()
	return []api.Alert{a}
}
