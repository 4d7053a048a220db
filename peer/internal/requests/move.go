package requests

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// MoveTask moves a task with data to another node, see api.Service.
func (rq *Requests) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	if err := rq.Ready(ctx); err != nil {
		return api.Task{}, err
	}
	t, err := rq.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}
	var to api.Node
	if m.Node != "" {
		if to, err = rq.Node(ctx, m.Node); err != nil {
			return api.Task{}, err
		}
		if away(to.Status) {
			return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s is %s: %s cannot run there", to.Name, to.Status, t.ID)
		}
	}
	mv := &move{Requests: rq, slot: record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}, to: to, withoutData: m.WithoutData}
	if err := mv.run(ctx); err != nil {
		return api.Task{}, err
	}
	if mv.follows {
		t.Home = to.ID
	} else {
		t, err = rq.Task(ctx, id)
	}
	t.Moves = mv.note
	return t, err
}

// replicaIsDamaged is what a person is told who moves a task to a damaged replica.
const replicaIsDamaged = "files of that copy are damaged or missing, and orch events names them"

// move is the wish of a person that a task with data runs on another node.
type move struct {
	*Requests
	slot        record.SlotKey
	to          api.Node // the zero Node is any
	withoutData bool

	follows bool   // the task gets there when its data have
	note    string // what the person should know about them
}

// run chooses how the task gets to its node: with a migration of its volumes, with a replica, or without its data.
func (m *move) run(ctx context.Context) error {
	w := m.state.View()
	if err := volumes.RefuseHalfFilled(w, m.slot); err != nil && !m.withoutData {
		return err
	}
	replicas := w.ReplicasOf(m.slot)
	if a := w.Awaited(w.Job(m.slot.Job), m.slot); a != nil {
		id, err := volumes.TargetOfAwaited(w, m.slot, a, m.to.ID, m.withoutData)
		if err != nil {
			return err
		}
		if id != m.to.ID {
			m.to = api.Node{ID: id, Name: w.NameOf(id)}
		}
		if replicas == nil || replicas.Primary != "" {
			m.note = "starts with what " + m.to.Name + " has"
			return m.record(ctx, m.to, volumes.Promoted{})
		}
	}
	switch {
	case w.AwaitsDisk(m.slot, m.to.ID), replicas == nil && m.withoutData, replicas != nil && replicas.Primary != "" && m.to.ID == "":
		return m.record(ctx, m.to, volumes.Promoted{})
	case m.withoutData && (replicas.Primary == "" || !volumes.OnEngineOf(w, m.to.ID, replicas.Nodes...) || m.primaryHasLost(ctx, replicas)):
		return m.startWithout(ctx, replicas)
	case replicas != nil && replicas.Primary == "":
		return m.startWithReplica(ctx, replicas)
	}
	s, err := m.migrateTask(ctx, m.slot, m.to, replicas != nil)
	switch m.follows, m.note = s.sent, s.note; {
	case err != nil || s.sent:
		return err
	case replicas == nil || s.byHand:
		m.note = cmp.Or(m.note, volumes.VolumesLeftBehind(w, m.slot, m.to.ID))
		return m.record(ctx, m.to, volumes.Promoted{Group: s.byHand})
	case volumes.OnEngineOf(w, m.to.ID, replicas.Primary):
		return m.stay(ctx, replicas)
	}
	return api.Errorf(api.NotMovable, "the data of %s cannot be copied to %s", m.slot, m.to.Name).
		WithHint("orch explain %s says why; with --without-data, the task starts there with empty volumes", m.slot)
}

// primaryHasLost reports whether the primary of the volumes says that it has lost one of them.
func (m *move) primaryHasLost(ctx context.Context, replicas *world.Replicas) bool {
	lost, _, err := m.checkVolumes(ctx, replicas.Primary, rpc.CheckVolumesRequest{Volumes: replicas.Volumes, Send: true})
	return err == nil && len(lost) > 0
}

// record writes the records that tie the task to the node on, and have it use the volumes that are there.
func (m *move) record(ctx context.Context, on api.Node, taken volumes.Promoted) error {
	taken.Written = map[string]int{}
	_, err := m.state.WriteRecords(ctx, "the home of "+m.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes().MoveToReplica(m.slot, on, taken, now)
	})
	return err
}

// stay has the task go on with the data that its primary has now, whatever the replicas have.
func (m *move) stay(ctx context.Context, replicas *world.Replicas) error {
	lost, _, err := m.checkVolumes(ctx, replicas.Primary, rpc.CheckVolumesRequest{Volumes: replicas.Volumes, Send: true})
	if err != nil {
		return err
	}
	if len(lost) > 0 {
		return volumes.LostAtPrimary(m.state.View(), m.slot, replicas.Primary, lost)
	}
	m.note = "stays on " + m.to.Name + " with the data that are there; a copy with other data sets these aside"
	_, err = m.state.WriteRecords(ctx, "the volumes of "+m.slot.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes().KeepPrimary(replicas.Volumes, now)
	})
	return err
}

// startWithReplica has the task go on with the best replica of its volumes, whose primary is away.
func (m *move) startWithReplica(ctx context.Context, replicas *world.Replicas) error {
	found := m.askReplicas(ctx, replicas.Nodes, replicas.Volumes)
	w := m.state.View()
	id, err := volumes.PickReplica(w, m.slot, replicas, found, m.to.ID)
	if err != nil {
		return err
	}
	on, taken := api.Node{ID: id, Name: w.NameOf(id)}, volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if err := m.promote(ctx, on, replicas.Volumes, found[id].Damaged, taken); err != nil {
		return err
	}
	if m.follows = m.to.ID != "" && id != m.to.ID; m.follows {
		then := "copies them to " + m.to.Name
		// An error is ignored here: the new primary reports it if the migration fails.
		if there, _, _ := m.checkVolumes(ctx, m.to.ID, rpc.CheckVolumesRequest{Volumes: replicas.Volumes}); len(there) > 0 {
			then = m.to.Name + " has a volume " + strings.Join(there, ", ") + " already: there, the task uses that as it is"
		}
		taken.Then, m.note = m.to.ID, reason.Join(m.note, then)
	}
	if found[id].Damaged {
		m.note = reason.Join(m.note, replicaIsDamaged)
	}
	m.note = reason.Join(m.note, volumes.MountsLeftOutOf(w, m.slot))
	return m.record(ctx, on, taken)
}

// startWithout has the task start with those replicas that its new node has, and with empty volumes for the rest.
func (m *move) startWithout(ctx context.Context, replicas *world.Replicas) error {
	w, on, taken := m.state.View(), m.to, volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if on.ID == "" {
		id, err := volumes.NodeWithoutData(w, m.slot)
		if err != nil {
			return err
		}
		on = api.Node{ID: id, Name: w.NameOf(id)}
	}
	m.note = "starts with what " + on.Name + " has, or with empty volumes; the data of the copies are set aside"
	if !volumes.OnEngineOf(w, on.ID, replicas.Nodes...) {
		return m.record(ctx, on, taken)
	}
	damaged := false
	for _, name := range replicas.Volumes {
		has, answered := m.askReplicas(ctx, []api.NodeID{on.ID}, []string{name})[on.ID]
		if !answered {
			return api.Errorf(api.NodeUnreachable, "node %s does not say whether its copy of %s is whole", on.Name, name)
		}
		if has.SnapshotTime.IsZero() {
			continue
		}
		if err := m.promote(ctx, on, []string{name}, true, taken); err != nil {
			return err
		}
		damaged = damaged || has.Damaged
	}
	if damaged {
		m.note = reason.Join(m.note, replicaIsDamaged)
	}
	return m.record(ctx, on, taken)
}

// checkReplica fails if the volumes of slot k have replicas, and none of those of the lost volumes would let the task go on at the node
// to. It reports whether the best of them is damaged.
func (rq *Requests) checkReplica(ctx context.Context, k record.SlotKey, lost []string, to api.NodeID) (damaged bool, err error) {
	replicas := rq.state.View().ReplicasOf(k)
	if replicas == nil {
		return false, nil
	}
	replicas.Volumes = lost
	found := rq.askReplicas(ctx, replicas.Nodes, lost)
	id, err := volumes.PickReplica(rq.state.View(), k, replicas, found, to)
	return found[id].Damaged, err
}

// askReplicas asks nodes, one after the other, how recent their replicas of volumes are. Those that do not respond are left out.
func (rq *Requests) askReplicas(ctx context.Context, nodes []api.NodeID, volumes []string) map[api.NodeID]effect.ReplicaState {
	found, w := map[api.NodeID]effect.ReplicaState{}, rq.state.View()
	for _, id := range nodes {
		if !w.Node(id).Up() {
			continue
		}
		resp, err := rpc.ReplicaState.Allow(state.EngineWait).Call(ctx, rq.state.RPC, id, rpc.VolumesRequest{Volumes: volumes})
		if err != nil {
			rq.log.WithError(err).WithField("node", id).Debug("a node does not say how good its copies are")
			continue
		}
		found[id] = resp.Decode()
	}
	return found
}

// promote has a node make its replicas of volumes the primaries, and adds their snapshot time to taken.
func (m *move) promote(ctx context.Context, on api.Node, names []string, damaged bool, taken volumes.Promoted) error {
	resp, err := rpc.Promote.Allow(volumes.PromoteLimit).Call(ctx, m.state.RPC, on.ID, rpc.PromoteRequest{Volumes: names, Damaged: damaged})
	for _, v := range resp.Volumes {
		for _, name := range names {
			taken.SnapshotTimes[name] = *v.Shows
		}
		m.note = "starts with the data of " + v.Shows.Format(time.RFC3339) + ", of which " + on.Name + " has a copy"
	}
	return err
}

// away reports whether a node cannot be asked for anything.
func away(s api.NodeStatus) bool {
	return s == api.NodeFailed || s == api.NodeLeft || s == api.NodeRestarting
}
