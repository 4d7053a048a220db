package logcopy

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// wantedHolders is how many nodes keep each copy.
const wantedHolders = 3

// unknownJobGrace is how long a node keeps a copy whose job it does not know, since a copy can arrive before the job's record.
const unknownJobGrace = 10 * time.Minute

// Rank returns the nodes in the order in which they get a copy: the task's own node, and then the others by rendezvous hashing.
func Rank(id ID, nodes []api.NodeID) []api.NodeID {
	prefix := fmt.Sprintf("%s.%d.%d ", id.Job, id.Incarnation, id.Slot)
	weights := make(map[api.NodeID]uint64, len(nodes))
	for _, node := range nodes {
		if node != id.Node {
			weights[node] = xxhash.Sum64String(prefix + string(node))
		}
	}

	byWeight := func(a, b api.NodeID) int { return cmp.Compare(weights[a], weights[b]) }
	return slices.SortedFunc(slices.Values(nodes), byWeight)
}

// isObsolete reports whether a copy can be deleted, because its job or run is gone, or a later attempt has ended.
func isObsolete(w *world.World, id ID, storedAt time.Time) bool {
	job := w.Job(id.Job)
	switch {
	case job == nil || job.Incarnation() < id.Incarnation:
		return w.IsCaughtUp() && w.Index.CanRead(id.Job) && w.Now.Sub(storedAt) > unknownJobGrace
	case job.Removed:
		return true
	case job.Incarnation() > id.Incarnation:
		return !w.Index.InRunHistory(id.Job, id.Incarnation, w.Now)
	}

	task := w.AssignmentOf(job.Slot(id.Slot))
	return hasResult(task) && task.RunEpoch() > id.Epoch
}

// hasResult reports whether an attempt, which may be nil, has run and then completed or failed.
func hasResult(task *record.Assignment) bool {
	return task != nil && task.ContainerID != "" && (task.State == api.Complete || task.State == api.Failed)
}
