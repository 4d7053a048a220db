package plan

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rank says where this node stands among those that may coordinate a job. That is only worked out if somebody
// asks, since most jobs need nothing, and each has its own order of all nodes.
type rank struct {
	w     *world.World
	j     *record.Job
	all   []api.NodeID // nil if nobody has asked
	above int          // how many rank above this node; -1 if it has no rank itself
}

func (r *rank) find() {
	if r.all == nil {
		r.all = r.w.Ranks(r.j)
		r.above = slices.Index(r.all, r.w.Self)
	}
}

// plans reports whether this node may do anything about the job.
func (r *rank) plans() bool {
	switch r.find(); {
	case r.above < 0:
		return false // it is starting or leaving
	case r.above == 0 && len(r.all) > 1 && r.w.Node(r.w.Self).New:
		// The last coordinator may not have heard of this node yet, or may still hold an
		// auction, and no epoch tells their awards apart.
		return false
	}
	return true
}

// higher returns the nodes that rank above this one, first the coordinator.
func (r *rank) higher() []api.NodeID {
	r.find()
	return r.all[:max(r.above, 0)]
}
