package volumes

// This file refuses a move after which a task would start on empty or outdated data, unless the user has asked for that.

import (
	"context"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// checkVolumesArrive fails if the task has data in a volume that no node sends, and that a user has not restored on the target.
func (mv *move) checkVolumesArrive(ctx context.Context, w *world.World, migration *volumes.Migration) error {
	if anyReplicated(w, migration.LeftBehind) {
		return api.Errorf(api.NotMovable, "the data of task %s cannot be copied to node %s", mv.slot, mv.target.Name).
			WithHint("with --without-data, the task starts there with empty volumes; for the cause, run: orch explain %s", mv.slot)
	}

	// The target may be the primary, and have lost a volume. With copies, [move.stayOnPrimary] has better advice.
	lacking := migration.LeftBehind
	if len(migration.OnTarget) > 0 && !anyReplicated(w, migration.OnTarget) {
		lost, _, _ := mv.checkSender(ctx, mv.target.ID, migration.OnTarget) // after an error, the move changes nothing about them
		lacking = slices.Concat(lacking, lost)
	}
	lacking = holdingData(w, lacking)
	if len(lacking) == 0 || mv.withoutData {
		return nil
	}

	// The answer leaves out what an earlier move has left on the target, which is outdated.
	answer, err := rpc.SearchVolumes.Allow(core.SearchTimeout).Call(ctx, mv.state.RPC, mv.target.ID, rpc.SearchRequest{Volumes: lacking})
	if err != nil {
		return err
	}
	if answer.Fault != "" {
		return api.Errorf(api.NodeUnreachable, "cannot check whether node %s has the data of task %s: %s", mv.target.Name, mv.slot, answer.Fault)
	}

	for _, name := range lacking {
		isRestored := func(find policy.Find) bool { return find.Volume == name && !find.Empty && !find.Copy }
		if !slices.ContainsFunc(answer.Finds, isRestored) {
			return mv.withoutDataError(w, "volume "+name)
		}
	}
	return nil
}

// holdingData returns those of the named volumes to which a task may have written.
func holdingData(w *world.World, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		primary := w.PrimaryOf(name)
		return !w.HasData(name) || primary != nil && primary.Unused
	})
}

// checkDirectoriesArrived fails if the task has data in a host directory, which no move sends, and the target has no files there.
func (mv *move) checkDirectoriesArrived(ctx context.Context, w *world.World) error {
	job := w.Job(mv.slot.Job)
	if job == nil || mv.withoutData {
		return nil
	}
	pin := w.ActivePin(job, mv.slot)
	if pin == nil || pin.Node == mv.target.ID || pin.Unused && !pin.AwaitsRestore() {
		return nil
	}

	dirs := volumes.Without(pin.PinnedPaths(&job.Spec), pin.AnonymousPaths)
	hasVolumes := len(job.Spec.BindingVolumes(mv.slot.Slot)) > 0
	if mv.target.ID == "" {
		if len(dirs) == 0 || hasVolumes || pin.AwaitsRestore() || w.Node(pin.Node).Up() {
			return nil // the move decides by the volumes, or asks for a target
		}
		return mv.withoutDataError(w, strings.Join(dirs, ", "))
	}

	for _, dir := range dirs {
		onTarget := mv.pathContent(ctx, mv.target.ID, dir)
		if !hasNoFiles(onTarget) || hasNoFiles(mv.pathContent(ctx, pin.Node, dir)) {
			continue
		}
		if !hasVolumes {
			return mv.withoutDataError(w, dir)
		}

		// The flag would give up the volumes too, so creating the directory is the way to start without its files.
		if onTarget == api.PathMissing {
			return api.Errorf(api.NotMovable, "task %s has data in %s, which does not exist on %s", mv.slot, dir, mv.target.Name).
				WithHint("copy or restore the directory there, or create it empty, then move the task")
		}
	}
	return nil
}

func hasNoFiles(content api.PathContent) bool {
	return content == api.PathMissing || content == api.PathEmpty
}

// withoutDataError returns the refusal of a move that would leave the described data behind.
func (mv *move) withoutDataError(w *world.World, data string) error {
	job := w.Job(mv.slot.Job)
	recovery := policy.Recovery(w)
	command := strings.TrimSpace(mv.slot.String() + " " + mv.target.Name)
	hint := reason.New(reason.RestoreOrSkip, command)

	// While a live node has older data, the user has to choose between that and none.
	if old, choices := recovery.LiveOldData(job, mv.slot, recovery.OldDataOf(job, mv.slot)); choices != nil {
		hint = reason.New(reason.JoinedBySemicolon, old, choices)
	}
	return api.Errorf(api.NotMovable, "task %s would start without its current data in %s, which cannot be copied", mv.slot, data).
		WithHint("%s", hint)
}
