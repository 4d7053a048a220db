package volumes

import (
	"context"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// MoveTask moves a task that has data to another node. It records the move without waiting for the data transfer, and returns the task with
// a note on what happens to the data. It implements [api.Service].
func (m *Manager) MoveTask(ctx context.Context, id string, opts api.Moving) (api.Task, error) {
	if err := m.state.Ready(); err != nil {
		return api.Task{}, err
	}
	task, err := m.state.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}

	var target api.Node
	if opts.Node != "" {
		target, err = m.node(opts.Node)
		if err != nil {
			return api.Task{}, err
		}
		if status.IsUnreachable(target.Status) {
			return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s is %s: %s cannot run there", target.Name, target.Status, task.ID)
		}
	}

	mv := &move{
		Manager: m, slot: record.SlotKey{Job: task.Job, Incarnation: task.Life, Slot: task.Index}, to: target, withoutData: opts.WithoutData,
	}
	mv.dryRun = opts.DryRun
	if err := mv.run(ctx); err != nil {
		return api.Task{}, err
	}

	if target.ID != "" && task.Home == target.ID && m.state.View().Node(target.ID).IsEvacuating() {
		mv.note = reason.Join(mv.note, reason.New(reason.WillMoveAgain, target.Name).String())
	}

	// Report where the task's data will be after the move.
	if mv.follows && !mv.dryRun {
		task.Home = status.HomeAfterMove(m.state.View(), task, target.ID)
	} else if moved, err := m.state.Task(ctx, id); err == nil {
		task = moved
	} else {
		// The move succeeded despite the failed lookup. A slot that its job no longer wants can be found only while it has data.
		task.Home = target.ID
	}
	task.Moves = mv.note
	return task, nil
}

// replicaIsDamaged is the warning for a move to a damaged copy.
const replicaIsDamaged = "the copy has damaged or missing files (to list them, run: orch events)"

// A move is a user's request to run a task with data on another node.
type move struct {
	*Manager
	slot        record.SlotKey
	to          api.Node // the zero value means any node
	withoutData bool
	dryRun      bool     // compute the note, and change nothing
	keep        []string // the volumes whose records [move.record] leaves as they are

	follows bool   // the task moves once its data has arrived
	note    string // tells the user what happens to the data
}

// run validates and carries out the move. Depending on the state of its volumes, the task takes its data along, fails over to a copy, or
// starts without its data.
func (mv *move) run(ctx context.Context) error {
	w := mv.state.View()
	if err := volumes.RefuseMove(w, mv.slot, mv.to.ID, mv.withoutData); err != nil {
		return err
	}
	if err := mv.checkPaths(ctx, w); err != nil {
		return err
	}
	if anonymous := volumes.OnlyAnonymous(w, mv.slot); anonymous != nil {
		return mv.withAnonymous(ctx, w, anonymous)
	}

	err := mv.withBoundData(ctx, w)
	mv.note = reason.Join(mv.note, volumes.DescribeAnonymousMove(w, mv.slot, mv.to.ID))
	return err
}

// withBoundData moves a task that is tied to a node by named volumes or host directories. Any anonymous volumes follow automatically.
func (mv *move) withBoundData(ctx context.Context, w *world.World) error {
	copies := w.ReplicasOf(mv.slot)

	// After the cluster was restored from a backup, the task may still be waiting for its data from the backed-up cluster.
	if awaited := policy.Recovery(w).Awaited(w.Job(mv.slot.Job), mv.slot); awaited != nil {
		id, err := volumes.TargetOfAwaited(w, mv.slot, awaited, mv.to.ID, mv.withoutData)
		if err != nil {
			return err
		}
		if id != mv.to.ID {
			mv.to = api.Node{ID: id, Name: w.NameOf(id)}
		}

		// Unless a failover to a copy is needed, the task uses whatever data the target has.
		if copies == nil || copies.Primary != "" {
			mv.note = "starts with the data that " + mv.to.Name + " has"
			return mv.record(ctx, mv.to, volumes.Promoted{})
		}
	}
	return mv.fromPrimaries(ctx, w, copies)
}

// fromPrimaries chooses how to move the task, depending on whether the primaries of its volumes are reachable. The copies argument is nil
// if the volumes are not replicated.
func (mv *move) fromPrimaries(ctx context.Context, w *world.World, copies *world.Replicas) error {
	if reachable, unreachable := volumes.SplitByReachability(w, mv.slot); len(reachable) > 0 && len(unreachable) > 0 && !mv.withoutData {
		return mv.fromMixedPrimaries(ctx, w, reachable, unreachable)
	}

	primaryUp := copies != nil && copies.Primary != ""
	primaryDown := copies != nil && copies.Primary == ""
	leavesUncopiedData := copies == nil && mv.withoutData
	switch {
	case w.AwaitsDisk(mv.slot, mv.to.ID), leavesUncopiedData, primaryUp && mv.to.ID == "":
		// No data has to be transferred or promoted, so only the placement changes.
		return mv.record(ctx, mv.to, volumes.Promoted{})
	case mv.withoutData && (primaryDown || !volumes.OnEngineOf(w, mv.to.ID, copies.Nodes...) || mv.primaryHasLost(ctx, copies)):
		// The user accepts losing data, and the primary cannot bring a copy on the target up to date.
		return mv.startWithoutData(ctx, copies)
	case primaryDown:
		return mv.startWithReplica(ctx, copies)
	}
	return mv.withData(ctx, w, copies)
}

// fromMixedPrimaries moves a task that has some volumes on reachable primaries and others on unreachable primaries. The unreachable volumes
// first fail over to their copies, if they have any. The reachable volumes are then migrated to the target.
func (mv *move) fromMixedPrimaries(ctx context.Context, w *world.World, reachable, unreachable []string) error {
	if mv.to.ID == "" {
		return api.Errorf(api.NotMovable, "%s, and that node is up: specify the node to move %s to",
			w.DescribeVolume(w.PrimaryOf(reachable[0])), mv.slot).WithHint(reason.TryMoveWithData, mv.slot)
	}

	copyNodes := volumes.ReplicaNodes(w, unreachable)
	if len(copyNodes) == 0 {
		return mv.withData(ctx, w, nil)
	}

	// Check first, so that no copy is promoted for a move that cannot finish.
	if err := volumes.MigrationOf(w, mv.slot, mv.to.ID).Check(w); err != nil {
		return err
	}

	mv.keep = reachable
	if err := mv.startWithReplica(ctx, &world.Replicas{Volumes: unreachable, Nodes: copyNodes}); err != nil {
		return err
	}

	// A dry run cannot plan the migration, because it has not written the records of the failover.
	if mv.dryRun {
		mv.note = reason.Join(mv.note, "copies any missing data of volume "+strings.Join(reachable, ", ")+" to "+mv.to.Name)
		return nil
	}
	return mv.withData(ctx, mv.state.View(), nil)
}

// primaryHasLost asks the primary node whether any of the replicated volumes is missing there. It returns false if the query fails.
func (mv *move) primaryHasLost(ctx context.Context, replicas *world.Replicas) bool {
	lost, _, err := mv.checkVolumes(ctx, replicas.Primary, rpc.CheckVolumesRequest{Volumes: replicas.Volumes, Send: true})
	return err == nil && len(lost) > 0
}

// record writes the records that bind the task to the given node and make it use the volumes there. The promoted argument describes the
// copies, if any, that became primaries for this move.
func (mv *move) record(ctx context.Context, node api.Node, promoted volumes.Promoted) error {
	// Retries of the write share this map, so that a retry does not count as a second move.
	promoted.Written = map[string]int{}
	promoted.Keep = mv.keep

	// Even in a move without data, volumes that exist on the target must not be marked as possibly empty.
	if w := mv.state.View(); mv.withoutData && node.ID == mv.to.ID {
		promoted.Present = mv.present(ctx, w, volumes.MigrationOf(w, mv.slot, node.ID).There)
	}
	if mv.note == "" {
		mv.note = volumes.DataLeftOut(mv.state.View(), mv.slot, node.ID, mv.keep)
	}

	return mv.write(ctx, "the placement of "+mv.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.MoveToReplica(mv.slot, node, promoted, now)
	})
}

// write stores the records that the build function returns. A dry run only calls the function to check for errors.
func (mv *move) write(ctx context.Context, subject string, build func(*core.Core, time.Time) ([]gossip.Record, error)) (err error) {
	if mv.dryRun {
		mv.state.Update(func(c *core.Core) { _, err = build(c, time.Now()) })
		return err
	}
	_, err = mv.state.WriteRecords(ctx, subject, build)
	return err
}

// stay handles a move to the node that is already the primary. The task keeps that node's data, even if the copies differ from it. It fails
// if the primary has lost a volume.
func (mv *move) stay(ctx context.Context, replicas *world.Replicas) error {
	lost, _, err := mv.checkVolumes(ctx, replicas.Primary, rpc.CheckVolumesRequest{Volumes: replicas.Volumes, Send: true})
	if err != nil {
		return err
	}
	if len(lost) > 0 {
		return volumes.LostAtPrimary(mv.state.View(), mv.slot, replicas.Primary, lost)
	}

	mv.note = "stays on " + mv.to.Name + " with the data on that node; differing data in copies is set aside"
	return mv.write(ctx, "the volumes of "+mv.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.KeepPrimary(replicas.Volumes, now)
	})
}

// startWithReplica fails the task over to the best copy of its volumes when their primary is unreachable. If that copy is not on the
// requested node, the data is migrated there afterward.
func (mv *move) startWithReplica(ctx context.Context, copies *world.Replicas) error {
	states := mv.replicaStates(ctx, copies.Nodes, copies.Volumes)
	w := mv.state.View()
	id, err := volumes.PickReplica(w, mv.slot, copies, states, mv.to.ID)
	if err != nil {
		return err
	}

	newPrimary := api.Node{ID: id, Name: w.NameOf(id)}
	promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if err := mv.promote(ctx, newPrimary, copies.Volumes, states[id].Damaged, promoted); err != nil {
		return err
	}

	mv.follows = mv.to.ID != "" && id != mv.to.ID
	if mv.follows {
		nextStep := "then copies the data to " + mv.to.Name
		// An error is ignored here: the new primary reports it if the migration fails.
		if existing, _, _ := mv.checkVolumes(ctx, mv.to.ID, rpc.CheckVolumesRequest{Volumes: copies.Volumes}); len(existing) > 0 {
			nextStep = mv.to.Name + " already has volume " + strings.Join(existing, ", ") + ": the task uses the existing data there"
		}
		promoted.Then, mv.note = mv.to.ID, reason.Join(mv.note, nextStep)
	}

	if states[id].Damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}
	mv.note = reason.Join(mv.note, volumes.MountsLeftOutOf(w, mv.slot))
	return mv.record(ctx, newPrimary, promoted)
}

// startWithoutData moves a task with replicated volumes without transferring any data. The task uses the complete copies that its new node
// already has, even damaged ones. The remaining volumes start empty.
func (mv *move) startWithoutData(ctx context.Context, copies *world.Replicas) error {
	w := mv.state.View()
	target := mv.to
	promoted := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if target.ID == "" {
		id, err := volumes.NodeWithoutData(w, mv.slot)
		if err != nil {
			return err
		}
		target = api.Node{ID: id, Name: w.NameOf(id)}
	}

	mv.note = "starts with the data that " + target.Name + " has, or with empty volumes; the data of the copies is set aside"
	if !volumes.OnEngineOf(w, target.ID, copies.Nodes...) {
		return mv.record(ctx, target, promoted)
	}

	damaged := false
	for _, name := range copies.Volumes {
		copyState, answered := mv.replicaStates(ctx, []api.NodeID{target.ID}, []string{name})[target.ID]
		if !answered { // the node may have a complete copy, which must not be passed over for an empty volume
			return api.Errorf(api.NodeUnreachable, "node %s did not report whether its copy of %s is complete", target.Name, name)
		}

		// An incomplete copy has no snapshot time, and cannot be promoted.
		if copyState.SnapshotTime.IsZero() {
			continue
		}

		if err := mv.promote(ctx, target, []string{name}, true, promoted); err != nil {
			return err
		}
		damaged = damaged || copyState.Damaged
	}

	if damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}
	return mv.record(ctx, target, promoted)
}

// checkReplica checks that a task whose primary has lost volumes can fail over to a copy and then run on the target node. It reports
// whether the best copy is damaged, and fails if no copy is usable. It does nothing if the slot's volumes are not replicated.
func (m *Manager) checkReplica(ctx context.Context, slot record.SlotKey, lost []string, target api.NodeID) (damaged bool, err error) {
	copies := m.state.View().ReplicasOf(slot)
	if copies == nil {
		return false, nil
	}

	copies.Volumes = lost
	states := m.replicaStates(ctx, copies.Nodes, lost)
	best, err := volumes.PickReplica(m.state.View(), slot, copies, states, target)
	return states[best].Damaged, err
}

// replicaStates queries the given nodes in turn for the state of their copies of the volumes. Nodes that are down or do not respond are
// omitted from the result.
func (m *Manager) replicaStates(ctx context.Context, nodes []api.NodeID, volumes []string) map[api.NodeID]effect.ReplicaState {
	states := map[api.NodeID]effect.ReplicaState{}
	w := m.state.View()
	for _, id := range nodes {
		if !w.Node(id).Up() {
			continue
		}
		resp, err := rpc.ReplicaState.Allow(state.EngineWait).Call(ctx, m.state.RPC, id, rpc.VolumesRequest{Volumes: volumes})
		if err != nil {
			m.log.WithError(err).WithField("node", id).Debug("failed to get the state of a node's copies")
			continue
		}
		states[id] = resp.Decode()
	}
	return states
}

// promote asks a node to turn its copies of the named volumes into primaries. It records their snapshot time in the result and in the note
// for the user. A dry run only queries the snapshot time.
func (mv *move) promote(ctx context.Context, node api.Node, names []string, allowDamaged bool, result volumes.Promoted) error {
	recordSnapshot := func(snapshot time.Time) {
		for _, name := range names {
			result.SnapshotTimes[name] = snapshot
		}
		mv.note = "starts from the snapshot of " + snapshot.Format(time.RFC3339) + " in the copy on " + node.Name
	}

	if mv.dryRun {
		copyState, answered := mv.replicaStates(ctx, []api.NodeID{node.ID}, names)[node.ID]
		if !answered {
			return api.Errorf(api.NodeUnreachable, "node %s did not report the age of its copy", node.Name)
		}
		recordSnapshot(copyState.SnapshotTime)
		return nil
	}

	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, mv.state.RPC, node.ID, rpc.PromoteRequest{
		Volumes: names, Damaged: allowDamaged,
	})
	for _, v := range resp.Volumes {
		recordSnapshot(*v.Shows)
	}
	return err
}
