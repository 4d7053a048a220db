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

// withData moves the task and transfers each volume that the target lacks, if a node can send it. For replicated volumes, a move to the
// current primary means that its data wins over the replicas.
func (mv *move) withData(ctx context.Context, w *world.World, replicas *world.Replicas) error {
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
		sends, err := mv.askSource(ctx, w, migration, src)
		if err != nil {
			return err
		}
		needsTransfer = needsTransfer || sends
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
	case len(migration.Sources) > 0: // a person has copied the volumes
		mv.keep = slices.Concat(migration.There, volumes.Without(w.GroupOf(mv.slot).Volumes, slices.Concat(migration.Sent(), migration.Behind)))
		return mv.record(ctx, mv.to, volumes.Promoted{Group: true})
	case replicas != nil && !migration.LeavesData(w) && volumes.OnEngineOf(w, mv.to.ID, replicas.Primary):
		return mv.stay(ctx, replicas)
	}

	mv.keep = mv.present(ctx, w, migration.There)
	return mv.record(ctx, mv.to, volumes.Promoted{})
}

// withConfirmed asks the nodes of [volumes.Unconfirmed] whether they have those volumes, and returns w with their answers. It does
// so only for an admin: a volume that orch has not made may be anybody's, and would arrive as one of the project.
func (mv *move) withConfirmed(ctx context.Context, w *world.World) (*world.World, error) {
	if api.CallerOf(ctx).Role != api.AdminRole {
		return w, nil
	}

	for _, v := range volumes.Unconfirmed(w, mv.slot) {
		if policy.Moves(w).WhyNotSendable(v) != nil || v.Key.Engine == w.Node(mv.to.ID).Engine() {
			continue
		}

		lost, _, err := mv.checkVolumes(ctx, w.NodeOfVolume(v), rpc.CheckVolumesRequest{Volumes: []string{v.Key.Name}, Send: true})
		switch {
		case api.CodeOf(err) == api.NotMovable: // the node cannot send it, and the user is told that it stays behind
		case err != nil:
			return nil, err
		case len(lost) == 0:
			w = volumes.WithPresent(w, v)
		}
	}
	return w, nil
}

// present returns the named primaries that actually exist on the target. A move must not mark them as possibly empty, because tasks
// would stop waiting for data from a backup.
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
		return err != nil && !primary.TakenEmpty // a node that cannot read its volumes may have lost this one
	})
}

// migrate ties the data that nobody sends to the target, and asks the sources of s for the others. The task follows
// by itself once all are there.
func (mv *move) migrate(ctx context.Context, w *world.World, s *volumes.Migration) error {
	if err := s.Check(w); err != nil {
		return err
	}

	if s.LeavesData(w) {
		mv.keep = volumes.Without(w.Job(mv.slot.Job).Spec.BindingVolumes(mv.slot.Slot), s.Behind)
		if err := mv.record(ctx, mv.to, volumes.Promoted{}); err != nil {
			return err
		}
	}

	if len(s.Sources) == 0 {
		mv.note = "stays on " + mv.to.Name
	}
	if s.Damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}

	mv.follows = true
	return mv.write(ctx, "the volumes of "+mv.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.Migrate(s, now)
	})
}

// askSource asks a source of s and the target what they have, and notes that in s and for the user. It reports
// whether the source has anything to send.
func (mv *move) askSource(ctx context.Context, w *world.World, s *volumes.Migration, src volumes.Source) (sends bool, err error) {
	from, to := w.NameOf(src.From), mv.to.Name
	if _, silent := w.Node(src.From).LostDrivers["docker"]; silent { // nothing can stop the task there, or read its volumes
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
		s.LeaveBehind(lost)
		missing = volumes.Without(missing, lost)
	case len(lost) > 0 && !w.Node(src.From).SetsAside:
		return false, api.Errorf(api.NotMovable, "%s has lost its volume %s and runs an older version of orch", from, lost[0]).
			WithHint("upgrade %s so that the task can fail over to a copy", from)
	case len(lost) > 0:
		// Without a usable copy, the primary would retry forever without telling the user.
		s.Damaged, err = mv.checkReplica(ctx, mv.slot, lost, s.To)
		note = "fails over to a copy of its data, because " + from + " has lost its volume " + strings.Join(lost, ", ")
	case volumes.WarnedOfDamage(w, mv.slot, s.To):
		s.Damaged, note = true, "fails over to the copy on "+to
	case replicated && w.AwaitsDisk(mv.slot, src.From):
		note = "fails over to a copy of its data, because the data disk is not mounted on " + from
	case len(existing) > 0:
		note = describeExisting(to, existing, missing)
	default:
		note = reason.Join("copies its data to "+to, volumes.MountsLeftOut(w, mounts, src.From), mv.unverifiedNote(ctx, src, s.To))
	}

	if note != mv.note {
		mv.note = reason.Join(mv.note, note)
	}
	return len(missing) > 0, err
}

// volumesOnTarget lists the volumes of src that the target has already, except outdated ones that a migration sets aside.
func (mv *move) volumesOnTarget(ctx context.Context, w *world.World, src volumes.Source) ([]string, error) {
	there, _, err := mv.checkVolumes(ctx, mv.to.ID, rpc.CheckVolumesRequest{Volumes: src.Volumes})
	if w.Node(src.From).SetsAside {
		there = volumes.Without(there, volumes.OutdatedOn(w, mv.slot, mv.to.ID))
	}
	return there, err
}

// describeExisting returns the note that a task will use the existing volumes on a node, and that the missing volumes will be copied.
func describeExisting(node string, existing, missing []string) string {
	note := node + " already has volume " + strings.Join(existing, ", ") + ": the task uses the existing data there"
	if len(missing) > 0 {
		note = reason.Join(note, "copies "+strings.Join(missing, ", ")+" there")
	}
	return note
}

// checkVolumes asks a node whether it can receive volumes, or send them. It returns those that a receiver has already or a sender has
// lost, and the mount points below a sender's volumes.
func (m *Manager) checkVolumes(ctx context.Context, node api.NodeID, req rpc.CheckVolumesRequest) (names, mounts []string, err error) {
	resp, err := rpc.CheckVolumes.Allow(state.EngineWait).Call(ctx, m.state.RPC, node, req)
	for _, v := range resp.Volumes {
		names = append(names, v.Name)
	}
	return names, resp.Mounts, err
}
