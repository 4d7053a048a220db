package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// SeesMost reports whether at least half of the members are alive. A node that sees fewer may be
// the one that is cut off, and the tasks may fail because of that.
func (w *World) SeesMost() bool {
	alive, all := w.MembersAlive()
	return 2*alive >= all
}

func (w *World) MembersAlive() (alive, all int) {
	for _, n := range w.Nodes {
		if n.Member && !n.Left {
			all++
			if n.Up() {
				alive++
			}
		}
	}
	return alive, all
}

// SeesAllOf reports whether all tasks of j have data, and all of that is on nodes that are alive. Then no task
// of j can do well on the other side of a partition, however many members are away.
func (w *World) SeesAllOf(j *record.Job) bool {
	if j.Lifecycle().Global {
		return false
	}
	for i := range w.Wanted(j) {
		h := w.Bound(j, j.Slot(i))
		if h == nil || len(h.Nodes) == 0 || slices.ContainsFunc(h.Nodes, func(id api.NodeID) bool { return !w.Node(id).Up() }) {
			return false
		}
	}
	return true
}
