package rebalance

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/room"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// These functions report whether a model would put the job's first task on the node.

func LayoutPlaces(w *world.World, job *record.Job, id api.NodeID) bool {
	l := newLayout(w, nil, nil, userScope(w, nil))
	node, _ := l.planRoom(&capacity.Waiter{Job: job, Key: job.Slot(0)}, 0, func(other api.NodeID) bool { return other == id })
	return node != nil
}

func LayoutMoves(w *world.World, job *record.Job, id api.NodeID) bool {
	l := newLayout(w, nil, nil, userScope(w, nil))
	return room.Move{Task: room.Task{Job: l.job(job)}, To: l.byID[id]}.Fits()
}

func PlanMoves(w *world.World, stored *record.Job, id api.NodeID) bool {
	s := userScope(w, nil)
	c, _ := clusterOf(w, s)
	j := c.newJob(stored, s)
	j.apart = w.ApartRule("", &stored.Spec)
	return slices.Contains(j.targets, c.byID[id]) && j.bidOf(c.byID[id], task{}).score > 0
}
