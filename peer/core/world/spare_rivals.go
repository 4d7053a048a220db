package world

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A spare is placed before the other tasks of its node count as lost, and keeps its place
// afterwards. So that it does not jump the queue, it is queued as if those tasks were lost already.

// AssumingLoss returns a view in which the given node, and all other nodes whose tasks get spares,
// have lost their services' tasks. It also returns the services that are then down, sorted by name.
func (w *World) AssumingLoss(suspect api.NodeID) (*World, []string) {
	assumed := *w
	assumed.OverNodeLimit, assumed.provenVersions, assumed.firstUnplaced = nil, nil, nil // these caches depend on AssignmentOf
	assumed.Nodes = maps.Clone(w.Nodes)

	var affected []string
	isDead := map[api.NodeID]bool{}
	for id, node := range w.Nodes {
		if node.IsSilent() || node.IsHostDown() || id == suspect && node.Fault == "" {
			dead := *node
			dead.Alive = false
			assumed.Nodes[id] = &dead
			isDead[id] = true
		}
		if isDead[id] || node.Fault != "" {
			affected = append(affected, w.Index.JobsOn(id)...)
		}
	}
	slices.Sort(affected)

	isLost := map[record.SlotKey]bool{}
	assumed.AssignmentOf = func(key record.SlotKey) *record.Assignment {
		if isLost[key] {
			return nil
		}
		return w.AssignmentOf(key)
	}

	var down []string
	for _, name := range slices.Compact(affected) {
		job := w.Index.Job(name)
		if job == nil || job.Spec.Type != api.ServiceJob || job.Spec.Frozen() {
			continue
		}

		lostBefore := len(isLost)
		for key, task := range w.Index.Slots.Get(name) {
			if task.State.Live() && (isDead[task.Owner()] || w.Node(task.Owner()).HasFaultFor(job)) {
				isLost[key] = true
			}
		}
		if len(isLost) > lostBefore && assumed.IsDown(job) {
			down = append(down, name)
		}
	}
	return &assumed, down
}
