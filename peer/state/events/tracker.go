package events

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// TrackerConfig configures a [Tracker]. All fields are needed.
type TrackerConfig struct {
	Core      *core.Core
	ID        api.NodeID // of this node
	Log       *Log       // gets the events
	Revisions *Revisions // is bumped whenever readers may see something new

	Isolated  func() bool           // reports whether gossip sees none of the other nodes
	Connected func(api.NodeID) bool // reports whether this node has a connection to another one

	Detected func(time.Duration) // gets the time from the break of the connection to a node until it was taken for dead
	Repaired func(time.Duration) // gets the time from the death of a node until one of its slots ran elsewhere
}

// A Tracker remembers how nodes, slots and alarms were when this node last looked at them, and adds an event for each change. It also
// keeps the earlier attempts of slots, which the table does not have. It reads the core, and has to be used under the core's lock.
type Tracker struct {
	cfg     TrackerConfig
	builder Builder

	nodes  map[api.NodeID]nodeState // as of the last tick; nil before the first
	alarms map[string]Alarm         // as of the last tick
	slots  map[record.SlotKey]*slotHistory
	vacant []record.SlotKey         // the slots that no node served at the last tick
	broke  map[api.NodeID]time.Time // when the connection to a node broke last
}

// nodeState is a node as it was at one tick.
type nodeState struct {
	Node
	figures
}

// figures are the properties of a node that lists of nodes show, and whose changes make no event.
type figures struct {
	tasks               int
	free, capacity      api.Resources
	drivers, name, why  string
	reachable, notReady bool
}

// NewTracker returns a tracker that has seen nothing yet.
func NewTracker(cfg TrackerConfig) *Tracker {
	return &Tracker{
		cfg: cfg, builder: builderFor(cfg.Core),
		slots: map[record.SlotKey]*slotHistory{}, broke: map[api.NodeID]time.Time{},
	}
}

// builderFor returns a builder that looks up nodes and jobs in the core.
func builderFor(c *core.Core) Builder {
	return Builder{
		Name:    func(id api.NodeID) string { return NodeName(c, id) },
		IsBatch: func(job string) bool { return c.Table.Job(job).Lifecycle().Batch },
	}
}

// RecordChanged adds the events that follow from the change of one key of the table, and wakes those who wait for changes.
func (t *Tracker) RecordChanged(ch core.Changed) {
	job, lost := "", false
	before, after := ch.Before, ch.After
	switch {
	case after.Slot != nil:
		s := t.slots[after.Slot.Key]
		job = after.Slot.Key.Job
		lost = s != nil && s.vacancy != nil && s.vacancy.Lost()
	case after.Job != nil:
		job = after.Job.Spec.Name
	case before.Slot != nil:
		job = before.Slot.Key.Job
	}
	t.cfg.Revisions.Bump(job)
	t.cfg.Log.Add(ch.Now, t.builder.Record(ch.Before, ch.After, lost, ch.Written)...)
	if a := ch.After.Slot; a != nil {
		t.supersede(ch.Before.Slot, a, ch.Now)
		t.repaired(a, ch.Now)
	} else if a := ch.Before.Slot; a != nil {
		delete(t.slots, a.Key)
	}
}

// Tick compares the nodes, alarms and vacant slots of w with those of the last call, and adds the events that follow.
func (t *Tracker) Tick(w *world.World, alarms []alerts.Alarm) {
	inSync := w.IsCaughtUp() && w.SeesMajority() && w.Clock.Usable()
	t.cfg.Log.noteTick(w.Now, inSync, t.cfg.Core.Clock.Offset())

	t.addNodeEvents(w, withEvents(w, alarms))
	t.addUnservedEvents(w)
}

// addNodeEvents adds the events about nodes and alarms since the last tick. There are none about how the other nodes were when this
// node began to act.
func (t *Tracker) addNodeEvents(w *world.World, alarms map[string]Alarm) {
	first, states := t.nodes == nil, make(map[api.NodeID]nodeState, len(w.Nodes))
	changed := len(w.Nodes) != len(t.nodes)
	var out []api.Event
	for id, n := range w.Nodes {
		next := t.snapshotOf(w, n)
		var before *Node
		last, known := t.nodes[id]
		if known {
			before = &last.Node
		} else if first {
			before = t.assumedBefore(next.Node)
		} else if next.awaitsGossip(w.Now) {
			continue
		}
		if next.Status == api.NodeFailed && before != nil && before.Status != next.Status {
			next.Why += tasksToMove(status.TasksOn(w, id))
		}
		some, seen := next.Changed(before, w.Now)
		next.Node = seen
		out, states[id] = append(out, some...), next
		changed = changed || len(some) > 0 || next.figures != last.figures || next.Version != last.Version
	}
	slices.SortStableFunc(out, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	out = append(out, Alarms(t.alarms, alarms, w.Now)...)
	t.nodes, t.alarms = states, alarms
	if changed {
		t.cfg.Revisions.Bump("")
	}
	t.cfg.Log.Add(w.Now, out...)
}

// assumedBefore returns how a node is taken to have been before the first tick: as it is now, so that there are no events about it.
// Only for this node itself there are events that it has joined, or is ready.
func (t *Tracker) assumedBefore(n Node) *Node {
	switch {
	case n.ID != t.cfg.ID:
	case n.Born.Before(t.cfg.Core.Phase.Started().Truncate(time.Millisecond)):
		n.Status, n.Isolated = api.NodeStarting, false
	default:
		return nil
	}
	return &n
}

// snapshotOf returns the state of a node at the time of w.
func (t *Tracker) snapshotOf(w *world.World, n *world.Node) nodeState {
	s := nodeState{
		ID: n.ID, Name: n.Name, Boot: n.Boot, Status: status.OfNode(w, n), Why: n.DownReason, Since: n.AliveChangedAt, Silent: n.IsSilent(),
		tasks: n.Tasks, free: n.Free, capacity: n.Capacity, drivers: strings.Join(n.Drivers, ","), name: n.Name, why: n.DownReason,
	}
	if n.Alive {
		s.Since, s.Why = time.Time{}, "" // its events have the time of this tick
	}
	if r := n.Record; r != nil {
		s.Version = r.Stamp.Minor
		s.Born = time.UnixMilli(int64(r.Stamp.Major))
		if s.Status == api.NodeLeft && r.Removed && !strings.HasPrefix(r.Stamp.Writer, string(n.ID)+".") {
			s.Why, s.By = "removed by "+WriterOf(r.Stamp), r.By
		}
	}
	if n.ID == t.cfg.ID {
		known, alive := 0, 0
		for id, other := range w.Nodes {
			if id != t.cfg.ID && !other.Left {
				known++
			}
			if id != t.cfg.ID && other.Alive {
				alive++
			}
		}
		s.Isolated = known > 0 && (alive == 0 || t.cfg.Isolated())
		s.notReady = w.NotReady != nil
	} else {
		s.reachable = t.cfg.Connected(n.ID)
	}
	return s
}

// tasksToMove returns how many tasks a failed node had, as the end of the reason why it failed.
func tasksToMove(count int) string {
	switch count {
	case 0:
		return ""
	case 1:
		return "; 1 task to move"
	}
	return fmt.Sprintf("; %d tasks to move", count)
}

// addUnservedEvents adds the events about slots that no node serves, and about lost slots whose node is back.
func (t *Tracker) addUnservedEvents(w *world.World) {
	wasVacant := t.vacant
	t.vacant = nil

	var out []api.Event
	for k, m := range w.Memory {
		if m.Vacancy == nil {
			continue
		}
		s, before := t.history(k), VacancyEvent{}
		if s.vacancy != nil {
			before = *s.vacancy
		}
		some, is := t.vacancyEvents(w, k, before)
		out = append(out, some...)
		if s.vacancy == nil || len(some) > 0 {
			t.cfg.Revisions.Bump(k.Job)
		}
		s.vacancy = &is
		t.vacant = append(t.vacant, k)
	}

	for _, k := range wasVacant {
		s := t.slots[k]
		if m := w.Memory[k]; s == nil || s.vacancy == nil || m != nil && m.Vacancy != nil {
			continue
		}
		out = append(out, t.builder.Returned(*s.vacancy, w.AssignmentOf(k), w.Now)...)
		s.vacancy = nil
		if len(s.attempts) == 0 && s.lost == nil {
			delete(t.slots, k)
		}
		t.cfg.Revisions.Bump(k.Job)
	}
	slices.SortStableFunc(out, func(a, b api.Event) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), len(a.Task)-len(b.Task), cmp.Compare(a.Task, b.Task))
	})
	t.cfg.Log.Add(w.Now, out...)
}

// vacancyEvents calls [Builder.Vacant] for a slot. Why the slot waits is costly to find out, so that happens only for a new event.
func (t *Tracker) vacancyEvents(w *world.World, k record.SlotKey, before VacancyEvent) ([]api.Event, VacancyEvent) {
	slot := t.vacantSlot(w, k, w.VacancyOf(k))
	some, is := t.builder.Vacant(before, slot, w.Now)
	j := t.cfg.Core.Table.Job(k.Job)
	if len(some) == 0 || slot.Gone || j == nil {
		return some, is
	}

	slot.Why = status.WhyWaits(w, j, k).String()
	return t.builder.Vacant(before, slot, w.Now)
}

// vacantSlot describes a slot that no node serves. It has a reason only if the slot's node is gone.
func (t *Tracker) vacantSlot(w *world.World, k record.SlotKey, v *world.Vacancy) VacantSlot {
	o := VacantSlot{Key: k, Record: w.AssignmentOf(k), Since: v.Since}
	j := t.cfg.Core.Table.Job(k.Job)
	if j == nil {
		return o
	}
	o.Version = j.Version()
	if a := o.Record; a != nil && !a.State.Final() {
		o.OwnerFlaps = t.nodes[a.Owner()].Flaps
		if status.TaskState(w, j, k) == api.Lost {
			o.Gone, o.Why = true, "its node failed: "+w.Node(a.Owner()).DownReason
		}
	}
	return o
}

// NodeName returns the name that a node has in its member record, cut to a length that fits into messages, or else its short id.
func NodeName(c *core.Core, id api.NodeID) string {
	if m := c.Table.Member(id); m != nil && m.Name != "" {
		return reason.Cut(m.Name, maxName)
	}
	return id.Short()
}
