package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// checkPaths keeps a move from stopping a running task that could not start on the target. It fails if a host path that the task writes to
// is missing on the target. If the target cannot check a path, the move is allowed.
func (mv *move) checkPaths(ctx context.Context, w *world.World) error {
	j, a := w.Job(mv.slot.Job), w.Slots(mv.slot)
	runsElsewhere := a != nil && a.State == api.Running && a.Owner() != mv.to.ID && w.Node(a.Owner()).Up()
	if j == nil || !runsElsewhere || mv.to.ID == "" || mv.withoutData {
		return nil
	}

	isMissing := func(node api.NodeID, path string) bool {
		resp, err := rpc.PreparePath.Call(ctx, mv.state.RPC, node, rpc.PathRequest{Path: path})
		return err == nil && resp.Found == api.PathMissing
	}

	for _, path := range j.Spec.Data() {
		// If the path is missing even where the task runs, the agents do not see the file systems of their engines.
		if isMissing(mv.to.ID, path) && !isMissing(a.Owner(), path) {
			return api.Errorf(api.NotMovable, "%s mounts %s, which does not exist on %s and is not copied by a move", mv.slot, path, mv.to.Name).
				WithHint("stop %s, copy the path to %s, then move the task", mv.slot.Job, mv.to.Name)
		}
	}
	return nil
}
