package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// failOverToCopy restarts a task from the best copy of its volumes, because the node with the live data is unreachable. If
// that copy is not on the requested node, the data is sent there afterward.
func (mv *move) failOverToCopy(ctx context.Context, copies *world.Copies) error {
	states := mv.copyStates(ctx, copies.Nodes, copies.Volumes)
	w := mv.state.View()
	best, err := volumes.PickCopy(w, mv.slot, copies, states, mv.target.ID)
	if err != nil {
		return err
	}

	// If the user named another node, the volumes migrate there next. Check that before a copy is
	// promoted.
	promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	migrationNote := ""
	mv.waitsForData = mv.target.ID != "" && mv.target.ID != best
	if mv.waitsForData {
		migrationNote, err = mv.planLaterMigration(ctx, w, volumes.Source{From: best, Volumes: copies.Volumes})
		if err != nil {
			return err
		}
		promoted.NextTarget = mv.target.ID
		promoted.OnConflict = mv.onConflict
	}

	newPrimary := api.Node{ID: best, Name: w.NameOf(best)}
	damaged := states[best].Damaged
	req := rpc.PromoteRequest{Volumes: copies.Volumes, Damaged: damaged}
	if err := mv.promote(ctx, newPrimary, req, promoted.SnapshotTimes); err != nil {
		return err
	}

	mv.addNote(migrationNote)
	if damaged {
		mv.addNote(copyIsDamaged)
	}
	mv.addNote(volumes.NestedMountsWarningFor(w, mv.slot))
	return mv.writePlacement(ctx, newPrimary, promoted)
}

// planLaterMigration prepares the migration that follows a failover, and returns the note on it.
func (mv *move) planLaterMigration(ctx context.Context, w *world.World, source volumes.Source) (string, error) {
	// An error must not delay the failover. The new primary reports it if the migration fails.
	conflicts, _ := mv.checkReceiver(ctx, mv.target.ID, source.Volumes)
	inventory, err := mv.resolveConflicts(ctx, w, source, conflicts)
	if err != nil {
		return "", err
	}

	if len(inventory.existing) > 0 {
		return describeExisting(mv.target.Name, inventory.existing, nil), nil
	}
	return "then copies the data to " + mv.target.Name, nil
}

// startWithoutData moves a task with replicated volumes without transferring any data. The task uses the complete copies that its new node
// already has, even damaged ones. The remaining volumes start empty.
func (mv *move) startWithoutData(ctx context.Context, copies *world.Copies) error {
	w := mv.state.View()
	target := mv.target
	if target.ID == "" {
		id, err := volumes.NodeWithoutData(w, mv.slot)
		if err != nil {
			return err
		}
		target = api.Node{ID: id, Name: w.NameOf(id)}
	}

	mv.note = "starts with the data that " + target.Name + " has, or with empty volumes; the data of the copies is set aside"

	promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	targetHasCopies := volumes.OnEngineOf(w, target.ID, copies.Nodes...)
	if targetHasCopies {
		if err := mv.promoteCompleteCopies(ctx, target, copies.Volumes, promoted.SnapshotTimes); err != nil {
			return err
		}
	}
	return mv.writePlacement(ctx, target, promoted)
}

// promoteCompleteCopies turns a node's copies of the named volumes into writable volumes, and fills in snapshotTimes.
// Incomplete copies are skipped. Damaged copies are used, with a warning for the user.
func (mv *move) promoteCompleteCopies(ctx context.Context, node api.Node, names []string, snapshotTimes map[string]time.Time) error {
	anyDamaged := false
	for _, name := range names {
		volumeCopy, ok := mv.copyState(ctx, node.ID, []string{name})
		if !ok {
			// The node may have a complete copy, which must not be passed over for an empty volume.
			return api.Errorf(api.NodeUnreachable, "node %s did not report whether its copy of volume %s is complete", node.Name, name)
		}

		// An incomplete copy has no snapshot time, and cannot be promoted.
		if volumeCopy.SnapshotTime.IsZero() {
			continue
		}

		req := rpc.PromoteRequest{Volumes: []string{name}, Damaged: true} // accept a damaged copy
		if err := mv.promote(ctx, node, req, snapshotTimes); err != nil {
			return err
		}
		if volumeCopy.Damaged {
			anyDamaged = true
		}
	}

	if anyDamaged {
		mv.addNote(copyIsDamaged)
	}
	return nil
}

// promote asks a node to turn its copies of volumes into primaries. It records their snapshot time in snapshotTimes and
// in the note for the user. A dry run only queries the snapshot time.
func (mv *move) promote(ctx context.Context, node api.Node, req rpc.PromoteRequest, snapshotTimes map[string]time.Time) error {
	recordSnapshotTime := func(snapshotTime time.Time) {
		for _, name := range req.Volumes {
			snapshotTimes[name] = snapshotTime
		}
		mv.note = "starts from the snapshot of " + snapshotTime.Format(time.RFC3339) + " in the copy on " + node.Name
	}

	w := mv.state.View()
	keepsSnapshots := func(name string) bool { return mv.canSaveSnapshots(ctx, name, w.Node(node.ID).Engine()) }
	unsaved := slices.DeleteFunc(slices.Clone(req.Volumes), keepsSnapshots)
	mv.addSideEffect(volumes.DescribeLostSnapshots(w, unsaved, node.ID))

	if mv.dryRun {
		volumeCopy, ok := mv.copyState(ctx, node.ID, req.Volumes)
		if !ok {
			return api.Errorf(api.NodeUnreachable, "node %s did not report the age of its copy", node.Name)
		}
		recordSnapshotTime(volumeCopy.SnapshotTime)
		return nil
	}

	// A successful response has one entry for all volumes.
	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, mv.state.RPC, node.ID, req)
	for _, entry := range resp.Volumes {
		recordSnapshotTime(*entry.Shows)
	}
	return err
}

// checkCopy checks that a task whose primary has lost volumes can fail over to a copy and then run on the target node. It reports
// whether the best copy is damaged, and fails if no copy is usable. It does nothing if the slot's volumes are not replicated.
func (m *Manager) checkCopy(ctx context.Context, slot record.SlotKey, lost []string, target api.NodeID) (damaged bool, err error) {
	copies := m.state.View().CopiesOf(slot)
	if copies == nil {
		return false, nil
	}

	copies.Volumes = lost
	states := m.copyStates(ctx, copies.Nodes, lost)
	best, err := volumes.PickCopy(m.state.View(), slot, copies, states, target)
	return states[best].Damaged, err
}

// copyStates queries the given nodes in turn for the state of their copies of the volumes. Nodes that are down or do not respond are
// omitted from the result.
func (m *Manager) copyStates(ctx context.Context, nodes []api.NodeID, names []string) map[api.NodeID]effect.CopyState {
	states := map[api.NodeID]effect.CopyState{}
	w := m.state.View()
	for _, id := range nodes {
		if !w.Node(id).Up() {
			continue
		}

		req := rpc.VolumesRequest{Volumes: names}
		resp, err := rpc.CopyState.Allow(state.EngineWait).Call(ctx, m.state.RPC, id, req)
		if err != nil {
			m.log.WithError(err).WithField("node", id).Debug("failed to get the state of a node's copies")
			continue
		}
		states[id] = resp.Decode()
	}
	return states
}

// copyState queries one node for the state of its copies of the volumes. It returns false if there is no response.
func (m *Manager) copyState(ctx context.Context, node api.NodeID, names []string) (effect.CopyState, bool) {
	states := m.copyStates(ctx, []api.NodeID{node}, names)
	volumeCopy, ok := states[node]
	return volumeCopy, ok
}
