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

// MoveTask moves a task with data to another node, see api.Service.
func (m *Manager) MoveTask(ctx context.Context, id string, how api.Moving) (api.Task, error) {
	if err := m.state.Ready(); err != nil {
		return api.Task{}, err
	}
	t, err := m.state.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}

	var to api.Node
	if how.Node != "" {
		to, err = m.node(how.Node)
		if err != nil {
			return api.Task{}, err
		}
		if status.IsAway(to.Status) {
			return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s is %s: %s cannot run there", to.Name, to.Status, t.ID)
		}
	}

	mv := &move{Manager: m, slot: record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}, to: to, withoutData: how.WithoutData}
	mv.dryRun = how.DryRun
	if err := mv.run(ctx); err != nil {
		return api.Task{}, err
	}

	if to.ID != "" && t.Home == to.ID && m.state.View().Node(to.ID).Moving() {
		mv.note = reason.Join(mv.note, reason.New(reason.StaysForNow, to.Name).String())
	}

	if mv.follows && !mv.dryRun {
		t.Home = status.HomeAfterMove(m.state.View(), t, to.ID)
	} else if moved, err := m.state.Task(ctx, id); err == nil {
		t = moved
	} else { // the move is stored all the same: a slot that its job does not want is found only while it has data
		t.Home = to.ID
	}
	t.Moves = mv.note
	return t, nil
}

// replicaIsDamaged is the warning for a move to a damaged replica.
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

// run chooses how the task gets to its node: with a migration of its volumes, with a replica, or without its data.
func (mv *move) run(ctx context.Context) error {
	w := mv.state.View()
	if err := volumes.RefuseMove(w, mv.slot, mv.to.ID, mv.withoutData); err != nil {
		return err
	}
	if err := mv.checkPaths(ctx, w); err != nil {
		return err
	}
	if set := volumes.OnlyAnonymous(w, mv.slot); set != nil {
		return mv.withAnonymous(ctx, w, set)
	}

	err := mv.withBoundData(ctx, w)
	mv.note = reason.Join(mv.note, volumes.DescribeAnonymousMove(w, mv.slot, mv.to.ID))
	return err
}

// withBoundData moves a task that named volumes or directories bind. Its anonymous volumes follow by themselves.
func (mv *move) withBoundData(ctx context.Context, w *world.World) error {
	replicas := w.ReplicasOf(mv.slot)
	if a := policy.Recovery(w).Awaited(w.Job(mv.slot.Job), mv.slot); a != nil {
		id, err := volumes.TargetOfAwaited(w, mv.slot, a, mv.to.ID, mv.withoutData)
		if err != nil {
			return err
		}
		if id != mv.to.ID {
			mv.to = api.Node{ID: id, Name: w.NameOf(id)}
		}

		if replicas == nil || replicas.Primary != "" {
			mv.note = "starts with the data that " + mv.to.Name + " has"
			return mv.record(ctx, mv.to, volumes.Promoted{})
		}
	}
	return mv.fromPrimaries(ctx, w, replicas)
}

// fromPrimaries chooses how to move the task, depending on which primaries of its volumes are up. Replicas is nil if the volumes are not
// replicated.
func (mv *move) fromPrimaries(ctx context.Context, w *world.World, replicas *world.Replicas) error {
	if up, away := volumes.ByReach(w, mv.slot); len(up) > 0 && len(away) > 0 && !mv.withoutData {
		return mv.fromBoth(ctx, w, up, away)
	}

	primaryUp := replicas != nil && replicas.Primary != ""
	primaryDown := replicas != nil && replicas.Primary == ""
	leavesUncopiedData := replicas == nil && mv.withoutData
	switch {
	case w.AwaitsDisk(mv.slot, mv.to.ID), leavesUncopiedData, primaryUp && mv.to.ID == "":
		return mv.record(ctx, mv.to, volumes.Promoted{})
	case mv.withoutData && (primaryDown || !volumes.OnEngineOf(w, mv.to.ID, replicas.Nodes...) || mv.primaryHasLost(ctx, replicas)):
		return mv.startWithout(ctx, replicas)
	case primaryDown:
		return mv.startWithReplica(ctx, replicas)
	}
	return mv.withData(ctx, w, replicas)
}

// fromBoth moves a task whose volumes have both reachable and unreachable primaries. Volumes with an unreachable primary fail over to
// their replicas, if they have any.
func (mv *move) fromBoth(ctx context.Context, w *world.World, up, away []string) error {
	if mv.to.ID == "" {
		return api.Errorf(api.NotMovable, "%s, and that node is up: specify the node to move %s to",
			w.DescribeVolume(w.PrimaryOf(up[0])), mv.slot).WithHint(reason.TryMoveWithData, mv.slot)
	}

	nodes := volumes.ReplicaNodes(w, away)
	if len(nodes) == 0 {
		return mv.withData(ctx, w, nil)
	}

	// Check first, so that no copy is promoted for a move that cannot finish.
	if err := volumes.MigrationOf(w, mv.slot, mv.to.ID).Check(w); err != nil {
		return err
	}

	mv.keep = up
	if err := mv.startWithReplica(ctx, &world.Replicas{Volumes: away, Nodes: nodes}); err != nil {
		return err
	}

	if mv.dryRun { // the rest would need the records of the first part
		mv.note = reason.Join(mv.note, "copies the data that "+mv.to.Name+" is missing from "+strings.Join(up, ", "))
		return nil
	}
	return mv.withData(ctx, mv.state.View(), nil)
}

// primaryHasLost reports whether the primary of the volumes says that it has lost one of them.
func (mv *move) primaryHasLost(ctx context.Context, replicas *world.Replicas) bool {
	lost, _, err := mv.checkVolumes(ctx, replicas.Primary, rpc.CheckVolumesRequest{Volumes: replicas.Volumes, Send: true})
	return err == nil && len(lost) > 0
}

// record writes the records that tie the task to the node on, and have it use the volumes that are there.
func (mv *move) record(ctx context.Context, on api.Node, taken volumes.Promoted) error {
	taken.Written = map[string]int{}
	taken.Keep = mv.keep
	if w := mv.state.View(); mv.withoutData && on.ID == mv.to.ID {
		taken.Present = mv.present(ctx, w, volumes.MigrationOf(w, mv.slot, on.ID).There)
	}
	if mv.note == "" {
		mv.note = volumes.DataLeftOut(mv.state.View(), mv.slot, on.ID, mv.keep)
	}

	return mv.write(ctx, "the placement of "+mv.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.MoveToReplica(mv.slot, on, taken, now)
	})
}

// write stores the records that next returns. A dry run only finds out whether next fails.
func (mv *move) write(ctx context.Context, what string, next func(*core.Core, time.Time) ([]gossip.Record, error)) (err error) {
	if mv.dryRun {
		mv.state.Update(func(c *core.Core) { _, err = next(c, time.Now()) })
		return err
	}
	_, err = mv.state.WriteRecords(ctx, what, next)
	return err
}

// stay keeps the task on its primary with the current data, even if the replicas differ.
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

// startWithReplica fails the task over to the best replica of its volumes, whose primary is unreachable.
func (mv *move) startWithReplica(ctx context.Context, replicas *world.Replicas) error {
	found := mv.replicaStates(ctx, replicas.Nodes, replicas.Volumes)
	w := mv.state.View()
	id, err := volumes.PickReplica(w, mv.slot, replicas, found, mv.to.ID)
	if err != nil {
		return err
	}

	on := api.Node{ID: id, Name: w.NameOf(id)}
	taken := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if err := mv.promote(ctx, on, replicas.Volumes, found[id].Damaged, taken); err != nil {
		return err
	}

	mv.follows = mv.to.ID != "" && id != mv.to.ID
	if mv.follows {
		then := "then copies the data to " + mv.to.Name
		// An error is ignored here: the new primary reports it if the migration fails.
		if there, _, _ := mv.checkVolumes(ctx, mv.to.ID, rpc.CheckVolumesRequest{Volumes: replicas.Volumes}); len(there) > 0 {
			then = mv.to.Name + " already has volume " + strings.Join(there, ", ") + ": the task uses the existing data there"
		}
		taken.Then, mv.note = mv.to.ID, reason.Join(mv.note, then)
	}

	if found[id].Damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}
	mv.note = reason.Join(mv.note, volumes.MountsLeftOutOf(w, mv.slot))
	return mv.record(ctx, on, taken)
}

// startWithout has the task start with those replicas that its new node has, and with empty volumes for the rest.
func (mv *move) startWithout(ctx context.Context, replicas *world.Replicas) error {
	w := mv.state.View()
	on := mv.to
	taken := volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if on.ID == "" {
		id, err := volumes.NodeWithoutData(w, mv.slot)
		if err != nil {
			return err
		}
		on = api.Node{ID: id, Name: w.NameOf(id)}
	}

	mv.note = "starts with the data that " + on.Name + " has, or with empty volumes; the data of the copies is set aside"
	if !volumes.OnEngineOf(w, on.ID, replicas.Nodes...) {
		return mv.record(ctx, on, taken)
	}

	damaged := false
	for _, name := range replicas.Volumes {
		replica, answered := mv.replicaStates(ctx, []api.NodeID{on.ID}, []string{name})[on.ID]
		if !answered { // the node may have a complete copy, which must not be passed over for an empty volume
			return api.Errorf(api.NodeUnreachable, "node %s did not report whether its copy of %s is complete", on.Name, name)
		}
		if replica.SnapshotTime.IsZero() {
			continue
		}

		if err := mv.promote(ctx, on, []string{name}, true, taken); err != nil {
			return err
		}
		damaged = damaged || replica.Damaged
	}

	if damaged {
		mv.note = reason.Join(mv.note, replicaIsDamaged)
	}
	return mv.record(ctx, on, taken)
}

// checkReplica fails if the volumes of slot k are replicated, but no replica of the lost volumes lets the task run on the target node.
// It reports whether the best replica is damaged.
func (m *Manager) checkReplica(ctx context.Context, k record.SlotKey, lost []string, to api.NodeID) (damaged bool, err error) {
	replicas := m.state.View().ReplicasOf(k)
	if replicas == nil {
		return false, nil
	}

	replicas.Volumes = lost
	found := m.replicaStates(ctx, replicas.Nodes, lost)
	id, err := volumes.PickReplica(m.state.View(), k, replicas, found, to)
	return found[id].Damaged, err
}

// replicaStates asks nodes, one after the other, how recent their replicas of volumes are. Those that do not respond are left out.
func (m *Manager) replicaStates(ctx context.Context, nodes []api.NodeID, volumes []string) map[api.NodeID]effect.ReplicaState {
	found := map[api.NodeID]effect.ReplicaState{}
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
		found[id] = resp.Decode()
	}
	return found
}

// promote has a node make its replicas of volumes the primaries, and adds their snapshot time to taken.
func (mv *move) promote(ctx context.Context, on api.Node, names []string, damaged bool, taken volumes.Promoted) error {
	note := func(snapshot time.Time) {
		for _, name := range names {
			taken.SnapshotTimes[name] = snapshot
		}
		mv.note = "starts from the snapshot of " + snapshot.Format(time.RFC3339) + " in the copy on " + on.Name
	}

	if mv.dryRun {
		replica, answered := mv.replicaStates(ctx, []api.NodeID{on.ID}, names)[on.ID]
		if !answered {
			return api.Errorf(api.NodeUnreachable, "node %s did not report the age of its copy", on.Name)
		}
		note(replica.SnapshotTime)
		return nil
	}

	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, mv.state.RPC, on.ID, rpc.PromoteRequest{Volumes: names, Damaged: damaged})
	for _, v := range resp.Volumes {
		note(*v.Shows)
	}
	return err
}
