package volumes

import (
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
)

// A worker executes the volume effects (I/O steps) that one flow requests, in order.
type worker struct {
	*Manager
	progress   func() func(api.TaskState, string) // see BeginFlow
	migrations migrations                         // volumes on their way to another node
}

// BeginFlow returns a function that executes the volume effects of one flow, and a function to call when the flow has finished. The
// progress argument creates the progress callback for one effect.
func (m *Manager) BeginFlow(
	progress func() func(api.TaskState, string),
) (execute func(context.Context, effect.Effect) error, end func()) {
	w := &worker{Manager: m, progress: progress, migrations: migrations{}}
	return w.execute, w.migrations.close
}

// execute performs the I/O that one effect describes. Any results other than the error are stored in the effect's fields.
func (w *worker) execute(ctx context.Context, e effect.Effect) error {
	switch e := e.(type) {
	case effect.SaveMounts:
		return w.saveMounts()
	case *effect.FindMounts:
		return w.findMounts(ctx, e)
	case *effect.FindOtherData:
		return w.findOtherData(ctx, e)
	case *effect.RequestLeases:
		return w.requestLeases(ctx, e)
	case action.Lease:
		return w.lease(ctx, e)
	case *effect.AskCopies:
		return w.askCopies(ctx, e)
	case *effect.PromoteCopies:
		return w.promoteCopies(ctx, e)
	case effect.VerifyCopies:
		return w.verifyCopies(ctx, e)
	case *effect.ReadSnapshotTime:
		return w.readSnapshotTime(ctx, e)
	case effect.AskEngine, *effect.FindVolumes, *effect.MakeVolume, effect.DeleteVolume:
		return w.executeVolume(ctx, e)
	}
	return w.executeCopy(ctx, e)
}

// executeCopy executes the effects that need access to the files of volumes. It fails if this node cannot copy volumes.
func (w *worker) executeCopy(ctx context.Context, e effect.Effect) error {
	if !w.canCopy {
		return errNoVolumes
	}
	switch e := e.(type) {
	case *effect.MigrateVolumes:
		return w.migrateVolumes(ctx, e)
	case *effect.UpdateCopies:
		return w.updateCopies(ctx, e)
	case *effect.InspectVolumes:
		return w.inspectVolumes(ctx, e)
	case *effect.CheckArrival:
		return w.checkArrival(ctx, e)
	case *effect.CompareCopies:
		return w.compareCopies(ctx, e)
	case effect.PrepareFailover:
		return w.replicator.PrepareFailover(ctx, e.Volumes)
	case effect.AbandonFailover:
		return w.replicator.AbandonFailover(ctx, e.Volumes)
	case *effect.DemoteVolumes:
		return w.demote(ctx, e)
	}
	return fmt.Errorf("unknown effect %T", e)
}
