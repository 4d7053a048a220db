package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// checkPaths keeps a move from stopping a running task that could not start on the target. It fails if a host path that the task writes to
// is missing on the target. If the target cannot check a path, the move is allowed.
func (mv *move) checkPaths(ctx context.Context, w *world.World) error {
	if mv.target.ID == "" || mv.withoutData {
		return nil
	}
	job := w.Job(mv.slot.Job)
	assignment := w.AssignmentOf(mv.slot)
	if job == nil || !runsElsewhere(w, assignment, mv.target.ID) {
		return nil
	}

	for _, path := range job.Spec.Data() {
		if mv.pathContent(ctx, mv.target.ID, path) != api.PathMissing {
			continue
		}
		// If the path is missing even where the task runs, the agents do not see the file systems of their engines.
		if mv.pathContent(ctx, assignment.Owner(), path) == api.PathMissing {
			continue
		}

		return api.Errorf(api.NotMovable,
			"task %s mounts %s, which does not exist on %s and is not copied by a move", mv.slot, path, mv.target.Name).
			WithHint("stop job %s, copy the path to node %s, then move the task", mv.slot.Job, mv.target.Name)
	}
	return nil
}

// runsElsewhere reports whether the assignment's task is running on a live node other than the given one.
func runsElsewhere(w *world.World, assignment *record.Assignment, node api.NodeID) bool {
	if assignment == nil || assignment.State != api.Running {
		return false
	}
	owner := assignment.Owner()
	return owner != node && w.Node(owner).Up()
}

// pathContent asks a node what it has at a host path. It returns "" if the node is down or the query fails.
func (m *Manager) pathContent(ctx context.Context, node api.NodeID, path string) api.PathContent {
	if !m.state.View().Node(node).Up() {
		return ""
	}

	resp, err := rpc.PreparePath.Call(ctx, m.state.RPC, node, rpc.PathRequest{Path: path})
	if err != nil {
		return ""
	}
	return resp.Found
}
