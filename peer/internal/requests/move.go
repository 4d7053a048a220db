package requests

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// MoveTask gives a task with data another home, see api.Service.
func (p *Requests) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	if err := p.Ready(ctx); err != nil {
		return api.Task{}, err
	}
	t, err := p.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}
	var to api.Node
	if m.Node != "" {
		if to, err = p.Node(ctx, m.Node); err != nil {
			return api.Task{}, err
		}
		if away(to.Status) {
			return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s is %s: %s cannot run there", to.Name, to.Status, t.ID)
		}
	}
	mv := &move{Requests: p, slot: record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}, to: to, withoutData: m.WithoutData}
	if err := mv.run(ctx); err != nil {
		return api.Task{}, err
	}
	if mv.follows {
		t.Home = to.ID
	} else {
		t, err = p.Task(ctx, id)
	}
	t.Moves = mv.note
	return t, err
}

// copyIsDamaged is what a person is told who moves a task to a damaged copy.
const copyIsDamaged = "files of that copy are damaged or missing, and orch events names them"

// move is the wish of a person that a task with data runs on another node.
type move struct {
	*Requests
	slot        record.SlotKey
	to          api.Node // the zero Node is any
	withoutData bool

	follows bool   // the task gets there when its data have
	note    string // what the person should know about them
}

func (m *move) run(ctx context.Context) error {
	w := m.World()
	copies := w.ReplicasOf(m.slot)
	switch {
	case w.AwaitsDisk(m.slot, m.to.ID), copies == nil && m.withoutData, copies != nil && copies.Primary != "" && m.to.ID == "":
		return m.record(ctx, m.to, volumes.Promoted{})
	case m.withoutData && (copies.Primary == "" || !volumes.OnEngineOf(w, m.to.ID, copies.Nodes...) || m.homeHasLost(ctx, copies)):
		return m.startWithout(ctx, copies)
	case copies != nil && copies.Primary == "":
		return m.startWithCopy(ctx, copies)
	}
	s, err := m.sendTask(ctx, m.slot, m.to, copies != nil)
	switch m.follows, m.note = s.sent, s.note; {
	case err != nil || s.sent:
		return err
	case copies == nil || s.byHand:
		m.note = cmp.Or(m.note, volumes.LeftBehind(w, m.slot, m.to.ID))
		return m.record(ctx, m.to, volumes.Promoted{})
	case volumes.OnEngineOf(w, m.to.ID, copies.Primary):
		return m.stay(ctx, copies)
	}
	return api.Errorf(api.NotMovable, "the data of %s cannot be copied to %s", m.slot, m.to.Name).
		WithHint("orch explain %s says why; with --without-data, the task starts there with empty volumes", m.slot)
}

// homeHasLost reports whether the home of volumes says that it has lost one of them.
func (m *move) homeHasLost(ctx context.Context, copies *world.Replicas) bool {
	lost, _, err := m.askVolumes(ctx, copies.Primary, rpc.Question{Names: copies.Volumes, On: true})
	return err == nil && len(lost) > 0
}

// record has the task use what a node has.
func (m *move) record(ctx context.Context, on api.Node, taken volumes.Promoted) error {
	taken.Written = map[string]int{}
	_, err := m.WriteData(ctx, "the home of "+m.slot.String(), func(now time.Time) ([]gossip.Record, error) {
		return m.Core.Volumes().MoveToReplica(m.slot, on, taken, now)
	})
	return err
}

// stay has the task go on with what its home has now, whatever the copies have.
func (m *move) stay(ctx context.Context, copies *world.Replicas) error {
	lost, _, err := m.askVolumes(ctx, copies.Primary, rpc.Question{Names: copies.Volumes, On: true})
	if err != nil {
		return err
	}
	if len(lost) > 0 {
		return volumes.LostAtPrimary(m.World(), m.slot, copies.Primary, lost)
	}
	m.note = "stays on " + m.to.Name + " with the data that are there; a copy with other data sets these aside"
	_, err = m.WriteData(ctx, "the volumes of "+m.slot.String(), func(now time.Time) ([]gossip.Record, error) { return m.Core.Volumes().StayWith(copies.Volumes, now) })
	return err
}

// startWithCopy has the task go on with the best copy of its data, whose home is away.
func (m *move) startWithCopy(ctx context.Context, copies *world.Replicas) error {
	found := m.findCopies(ctx, copies.Nodes, copies.Volumes)
	w := m.World()
	id, err := volumes.PickReplica(w, m.slot, copies, found, m.to.ID)
	if err != nil {
		return err
	}
	on, taken := api.Node{ID: id, Name: w.NameOf(id)}, volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if err := m.take(ctx, on, copies.Volumes, found[id].Damaged, taken); err != nil {
		return err
	}
	if m.follows = m.to.ID != "" && id != m.to.ID; m.follows {
		then := "copies them to " + m.to.Name
		if there, _, _ := m.askVolumes(ctx, m.to.ID, rpc.Question{Names: copies.Volumes}); len(there) > 0 { // the home says if it fails
			then = m.to.Name + " has a volume " + strings.Join(there, ", ") + " already: there, the task uses that as it is"
		}
		taken.Then, m.note = m.to.ID, reason.Join(m.note, then)
	}
	if found[id].Damaged {
		m.note = reason.Join(m.note, copyIsDamaged)
	}
	m.note = reason.Join(m.note, volumes.LeftOutOf(w, m.slot))
	return m.record(ctx, on, taken)
}

// startWithout has the task start with those copies that its new node has, and with empty volumes for the rest.
func (m *move) startWithout(ctx context.Context, copies *world.Replicas) error {
	w, on, taken := m.World(), m.to, volumes.Promoted{SnapshotTimes: map[string]time.Time{}}
	if on.ID == "" {
		id, err := volumes.NodeWithout(w, m.slot)
		if err != nil {
			return err
		}
		on = api.Node{ID: id, Name: w.NameOf(id)}
	}
	m.note = "starts with what " + on.Name + " has, or with empty volumes; the data of the copies are set aside"
	if !volumes.OnEngineOf(w, on.ID, copies.Nodes...) {
		return m.record(ctx, on, taken)
	}
	damaged := false
	for _, name := range copies.Volumes {
		has, answered := m.findCopies(ctx, []api.NodeID{on.ID}, []string{name})[on.ID]
		if !answered {
			return api.Errorf(api.NodeUnreachable, "node %s does not say whether its copy of %s is whole", on.Name, name)
		}
		if has.Moment.IsZero() {
			continue
		}
		if err := m.take(ctx, on, []string{name}, true, taken); err != nil {
			return err
		}
		damaged = damaged || has.Damaged
	}
	if damaged {
		m.note = reason.Join(m.note, copyIsDamaged)
	}
	return m.record(ctx, on, taken)
}

// findCopy fails if there are copies of the data of slot k, and it could go on with none of those of the lost volumes on the node `to`.
// It reports whether the best of them is damaged.
func (p *Requests) findCopy(ctx context.Context, k record.SlotKey, lost []string, to api.NodeID) (damaged bool, err error) {
	copies := p.World().ReplicasOf(k)
	if copies == nil {
		return false, nil
	}
	copies.Volumes = lost
	found := p.findCopies(ctx, copies.Nodes, lost)
	id, err := volumes.PickReplica(p.World(), k, copies, found, to)
	return found[id].Damaged, err
}

// findCopies asks nodes how good their copies of volumes are. Those that do not answer are left out.
func (p *Requests) findCopies(ctx context.Context, nodes []api.NodeID, volumes []string) map[api.NodeID]effect.ReplicaState {
	found, w := map[api.NodeID]effect.ReplicaState{}, p.World()
	for _, id := range nodes {
		if !w.Node(id).Up() {
			continue
		}
		err := p.Ask(ctx, id, rpc.Question{Op: "copied", Names: volumes, Work: state.EngineWait}, func(a rpc.Answer) error {
			found[id] = a.Copied()
			return nil
		})
		if err != nil {
			p.Log.WithError(err).WithField("node", id).Debug("a node does not say how good its copies are")
			delete(found, id)
		}
	}
	return found
}

// take has a node use its copies of volumes as its own, and adds their moment to taken.
func (m *move) take(ctx context.Context, on api.Node, names []string, damaged bool, taken volumes.Promoted) error {
	return m.Ask(ctx, on.ID, rpc.Question{Op: "take copies", Names: names, Damaged: damaged, Work: volumes.PromoteLimit}, func(a rpc.Answer) error {
		for _, v := range a.Volumes {
			for _, name := range names {
				taken.SnapshotTimes[name] = *v.Shows
			}
			m.note = "starts with the data of " + v.Shows.Format(time.RFC3339) + ", of which " + on.Name + " has a copy"
		}
		return nil
	})
}

// away reports whether a node cannot be asked for anything.
func away(s api.NodeStatus) bool {
	return s == api.NodeFailed || s == api.NodeLeft || s == api.NodeRestarting
}
