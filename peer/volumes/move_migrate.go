package volumes

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// withData moves the task together with its data. Each volume that the target lacks is transferred, provided that a node can send it. If
// the volumes are replicated and the target is already their primary, the primary's data takes precedence over the copies.
func (mv *move) withData(ctx context.Context, w *world.World, copies *world.Replicas) error {
	if mv.to.ID == "" {
		return mv.record(ctx, mv.to, volumes.Promoted{})
	}
	w, err := mv.withConfirmed(ctx, w)
	if err != nil {
		return err
	}

	migration := volumes.MigrationOf(w, mv.slot, mv.to.ID)
	needsTransfer := false
	for _, src := range migration.Sources {
		hasDataToSend, err := mv.askSource(ctx, w, migration, src)
		if err != nil {
			return err
		}
		needsTransfer = needsTransfer || hasDataToSend
	}

	// Giving up a replicated volume requires --without-data.
	if len(volumes.ReplicaNodes(w, migration.Behind)) > 0 {
		return api.Errorf(api.NotMovable, "the data of %s cannot be copied to %s", mv.slot, mv.to.Name).
			WithHint("with --without-data, the task starts there with empty volumes; for the cause, run: orch explain %s", mv.slot)
	}

	mv.note = reason.Join(mv.note, volumes.VolumesLeftBehind(w, migration))
	switch {
	case needsTransfer || migration.Cancels:
		return mv.migrate(ctx, w, migration)
	case len(migration.Sources) > 0:
		// No source has anything to send, so the volumes were copied to the target by hand. Only the records of the copied volumes and of
		// the volumes left behind have to change.
		mv.keep = slices.Concat(migration.There, volumes.Without(w.GroupOf(mv.slot).Volumes, slices.Concat(migration.Sent(), migration.Behind)))
		return mv.record(ctx, mv.to, volumes.Promoted{Group: true})
	case copies != nil && !migration.LeavesData(w) && volumes.OnEngineOf(w, mv.to.ID, copies.Primary):
		return mv.stay(ctx, copies)
	}

	// There is nothing to transfer. The task starts with whatever the target has.
	mv.keep = mv.present(ctx, w, migration.There)
	return mv.record(ctx, mv.to, volumes.Promoted{})
}

// withConfirmed checks the volumes that a user has chosen as primaries but that no task has used yet (see [volumes.Unconfirmed]). It asks
// their nodes whether they exist, and returns a world in which the existing volumes are marked as present.
//
// The check is done only for admins. A volume that orch did not create could belong to anyone, and the move would make it part of the
// caller's project.
func (mv *move) withConfirmed(ctx context.Context, w *world.World) (*world.World, error) {
	if api.CallerOf(ctx).Role != api.AdminRole {
		return w, nil
	}

	for _, v := range volumes.Unconfirmed(w, mv.slot) {
		// Skip volumes that cannot be sent, or that are already on the target's engine.
		if policy.Moves(w).WhyNotSendable(v) != nil || v.Key.Engine == w.Node(mv.to.ID).Engine() {
			continue
		}

		lost, _, err := mv.checkVolumes(ctx, w.NodeOfVolume(v), rpc.CheckVolumesRequest{Volumes: []string{v.Key.Name}, Send: true})
		switch {
		case api.CodeOf(err) == api.NotMovable: // the node cannot send the volume; the user is told that it stays behind
		case err != nil:
			return nil, err
		case len(lost) == 0:
			w = volumes.WithPresent(w, v)
		}
	}
	return w, nil
}

// present filters the names of volumes whose primary is the target, and returns the volumes that really exist there. A move must not mark
// these volumes as possibly empty, because tasks would then stop waiting for data from a backup.
func (mv *move) present(ctx context.Context, w *world.World, names []string) []string {
	if len(names) == 0 {
		return nil
	}

	lost, _, err := mv.checkVolumes(ctx, mv.to.ID, rpc.CheckVolumesRequest{Volumes: names, Send: true})
	return slices.DeleteFunc(volumes.Without(names, lost), func(name string) bool {
		primary := w.PrimaryOf(name)
		if primary == nil || primary.WasLeft() {
			return true
		}

		// If the target could not check its volumes, this volume may be lost. Keep it only if it was adopted empty anyway.
		return err != nil && !primary.TakenEmpty
	})
}

// migrate writes the records that make the source nodes send their volumes to the target. The task moves automatically once all volumes
// have arrived.
func (mv *move) migrate(ctx context.Context, w *world.World, migration *volumes.Migration) error {
	if err := migration.Check(w); err != nil {
		return err
	}

	// Some data cannot be sent by any node. For that data, bind the task to whatever the target has.
	if migration.LeavesData(w) {
		mv.keep = volumes.Without(w.Job(mv.slot.Job).Spec.BindingVolumes(mv.slot.Slot), migration.Behind)
		if err := mv.record(ctx, mv.to, volumes.Promoted{}); err != nil {
			return err
		}
	}

	if len(migration.Sources) == 0 {
		mv.note = "stays on " + mv.to.Name
	}
	if migration.Damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}

	mv.follows = true
	return mv.write(ctx, "the volumes of "+mv.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.Migrate(migration, now)
	})
}

// askSource plans the transfer from one source node of a migration. It asks the target which volumes it already has, and the source which
// volumes it has lost. It then updates the migration and the note for the user, and reports whether the source has anything to send.
func (mv *move) askSource(ctx context.Context, w *world.World, plan *volumes.Migration, src volumes.Source) (sends bool, err error) {
	from, to := w.NameOf(src.From), mv.to.Name

	// Without Docker, the source can neither stop the task nor read its volumes.
	if _, dockerDown := w.Node(src.From).LostDrivers["docker"]; dockerDown {
		return false, api.Errorf(api.NotMovable, "Docker on %s is not responding, and the task may still be writing to its data there", from).
			WithHint("on %s, run: systemctl restart docker; no data is lost. If that fails, power off %s and run: orch status", from, from)
	}

	var lost, mounts []string
	existing, err := mv.volumesOnTarget(ctx, w, src)
	missing := volumes.Without(src.Volumes, existing)
	if err == nil && len(missing) > 0 {
		lost, mounts, err = mv.checkVolumes(ctx, src.From, rpc.CheckVolumesRequest{Volumes: src.Volumes, Send: true})
	}

	replicated := len(volumes.ReplicaNodes(w, src.Volumes)) > 0
	var note string
	switch {
	case api.CodeOf(err) == api.NotMovable:
		return false, rpc.AsError(err).
			WithHint(
				"stop the job, copy the data manually into a volume with the same name on %s, then move the task; the task will use that volume", to)
	case err != nil:
		return false, err
	case len(lost) > 0 && !replicated:
		// The lost volumes have no copies, so the task moves without them.
		plan.LeaveBehind(lost)
		missing = volumes.Without(missing, lost)
	case len(lost) > 0 && !w.Node(src.From).SetsAside:
		return false, api.Errorf(api.NotMovable, "%s has lost its volume %s and runs an older version of orch", from, lost[0]).
			WithHint("upgrade %s so that the task can fail over to a copy", from)
	case len(lost) > 0:
		// Without a usable copy, the primary would retry forever without telling the user.
		plan.Damaged, err = mv.checkReplica(ctx, mv.slot, lost, plan.To)
		note = "fails over to a copy of its data, because " + from + " has lost its volume " + strings.Join(lost, ", ")
	case volumes.WarnedOfDamage(w, mv.slot, plan.To):
		// The user has repeated the move after a warning, and so accepts the damaged copy.
		plan.Damaged, note = true, "fails over to the copy on "+to
	case replicated && w.AwaitsDisk(mv.slot, src.From):
		note = "fails over to a copy of its data, because the data disk is not mounted on " + from
	case len(existing) > 0:
		note = describeExisting(to, existing, missing)
	default:
		note = reason.Join("copies its data to "+to, volumes.MountsLeftOut(w, mounts, src.From), mv.unverifiedNote(ctx, src, plan.To))
	}

	if note != mv.note {
		mv.note = reason.Join(mv.note, note)
	}
	return len(missing) > 0, err
}

// volumesOnTarget reports which of the source's volumes already exist on the target. Outdated volumes are omitted if the migration can set
// their data aside and replace them.
func (mv *move) volumesOnTarget(ctx context.Context, w *world.World, src volumes.Source) ([]string, error) {
	existing, _, err := mv.checkVolumes(ctx, mv.to.ID, rpc.CheckVolumesRequest{Volumes: src.Volumes})
	if w.Node(src.From).SetsAside {
		existing = volumes.Without(existing, volumes.OutdatedOn(w, mv.slot, mv.to.ID))
	}
	return existing, err
}

// describeExisting returns the note that a task will use the existing volumes on a node, and that the missing volumes will be copied.
func describeExisting(node string, existing, missing []string) string {
	note := node + " already has volume " + strings.Join(existing, ", ") + ": the task uses the existing data there"
	if len(missing) > 0 {
		note = reason.Join(note, "copies "+strings.Join(missing, ", ")+" there")
	}
	return note
}

// checkVolumes asks a node whether it can receive the given volumes or, if req.Send is set, send them. For a receiver, it returns the
// volumes that already exist there. For a sender, it returns the volumes that are lost, and the mount points inside the remaining volumes.
func (m *Manager) checkVolumes(ctx context.Context, node api.NodeID, req rpc.CheckVolumesRequest) (names, mounts []string, err error) {
	resp, err := rpc.CheckVolumes.Allow(state.EngineWait).Call(ctx, m.state.RPC, node, req)
	for _, v := range resp.Volumes {
		names = append(names, v.Name)
	}
	return names, resp.Mounts, err
}
