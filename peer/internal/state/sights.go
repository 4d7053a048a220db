package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/events"
)

// told is what the last events have said, and what readers have seen. The next look is compared
// with it.
type told struct {
	nodes  map[api.NodeID]sight // nil before the first look
	slots  map[record.SlotKey]*story
	alarms map[string]events.Alarm
}

func newTold() told { return told{slots: map[record.SlotKey]*story{}} }

// sight is a node as it was at one look.
type sight struct {
	events.Node
	figures
}

// figures are what lists of nodes show, but no events are about.
type figures struct {
	tasks               int
	free, capacity      api.Resources
	drivers, name, why  string
	reachable, notReady bool
}

func (p *State) teller() events.Teller { return events.Teller{Name: p.NameOf} }

// NameOf returns the name of a node in the table, or its short id. Lock held.
func (p *State) NameOf(id api.NodeID) string {
	if m := p.Core.Member(id); m != nil && m.Name != "" {
		return reason.Cut(m.Name, 64)
	}
	return id.Short()
}

// changed adds the events that follow from the change of one key, and wakes readers. Lock held.
func (p *State) changed(ch core.Changed) {
	job, lost := "", false
	switch before, after := ch.Before, ch.After; {
	case after.Slot != nil:
		s := p.told.slots[after.Slot.Key]
		job, lost = after.Slot.Key.Job, s != nil && s.open != nil && s.open.Lost()
	case after.Job != nil:
		job = after.Job.Spec.Name
	case before.Slot != nil:
		job = before.Slot.Key.Job
	}
	p.Revisions.Bump(job)
	p.EventLog.Add(ch.Now, p.teller().Record(ch.Before, ch.After, lost, ch.Written)...)
	if a := ch.After.Slot; a != nil {
		p.supersede(ch.Before.Slot, a, ch.Now)
		p.repaired(a, ch.Now)
	} else if a := ch.Before.Slot; a != nil {
		delete(p.told.slots, a.Key)
	}
}

// See compares what there is with the last look, and adds the events that follow. Alarms are those of this moment beside
// the ones that it finds itself. Their keys stay the same while they last. Lock held.
func (p *State) See(w *world.World, alarms map[string]events.Alarm) {
	p.addNodeEvents(w, alarms)
	p.addUnservedEvents(w)
}

// addNodeEvents adds the events about nodes and alarms since the last look. There are none about
// how nodes were when this node began to act. Lock held.
func (p *State) addNodeEvents(w *world.World, alarms map[string]events.Alarm) {
	first, sights := p.told.nodes == nil, make(map[api.NodeID]sight, len(w.Nodes))
	changed := len(w.Nodes) != len(p.told.nodes)
	var out []api.Event
	for id, n := range w.Nodes {
		next := p.sight(w, n)
		var before *events.Node
		last, known := p.told.nodes[id]
		if known {
			before = &last.Node
		} else if first {
			before = p.firstSight(next.Node)
		}
		if next.Status == api.NodeFailed && before != nil && before.Status != next.Status {
			next.Why += tasksToMove(status.TasksOn(w, id))
		}
		some, seen := next.Changed(before, w.Now)
		next.Node = seen
		out, sights[id] = append(out, some...), next
		changed = changed || len(some) > 0 || next.figures != last.figures || next.Version != last.Version
	}
	slices.SortStableFunc(out, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	p.addAlarms(w, alarms)
	out = append(out, events.Alarms(p.told.alarms, alarms, w.Now)...)
	p.told.nodes, p.told.alarms = sights, alarms
	if changed {
		p.Revisions.Bump("")
	}
	p.EventLog.Add(w.Now, out...)
}

// firstSight returns how a node is taken to have been before the first look: as it is now, so that
// there are no events about it. Only for this node itself there are events that it joined, or is
// ready.
func (p *State) firstSight(n events.Node) *events.Node {
	switch {
	case n.ID != p.ID:
	case n.Born.Before(p.Core.Started().Truncate(time.Millisecond)):
		n.Status, n.Isolated = api.NodeStarting, false
	default:
		return nil
	}
	return &n
}

// sight returns a node as it is now. Lock held.
func (p *State) sight(w *world.World, n *world.Node) sight {
	s := sight{
		Node:    events.Node{ID: n.ID, Name: n.Name, Boot: n.Boot, Status: status.OfNode(n), Why: n.Reason, Since: n.Since},
		figures: figures{tasks: n.Tasks, free: n.Free, capacity: n.Capacity, drivers: strings.Join(n.Drivers, ","), name: n.Name, why: n.Reason},
	}
	if n.Alive {
		s.Since, s.Why = time.Time{}, "" // its events have the time of this look
	}
	if r := n.Record; r != nil {
		s.Version, s.Born = r.Stamp.Minor, time.UnixMilli(int64(r.Stamp.Major))
		if s.Status == api.NodeLeft && r.Removed && !strings.HasPrefix(r.Stamp.Writer, string(n.ID)+".") {
			s.Why, s.By = "removed by "+events.WriterOf(r.Stamp), r.By
		}
	}
	if n.ID == p.ID {
		known, alive := 0, 0
		for id, other := range w.Nodes {
			if id != p.ID && !other.Left {
				known++
			}
			if id != p.ID && other.Alive {
				alive++
			}
		}
		s.Isolated = known > 0 && (alive == 0 || p.Membership.Isolated())
		s.notReady = w.NotReady != nil
	} else {
		s.reachable = p.Connected(n.ID)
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

// decisions has the kind and the end of each alarm of [status.Alarms], by its code.
var decisions = map[string]events.Alarm{
	api.AlarmClone:     {Kind: api.EventAlarmClone, Over: "its clone is not seen any more"},
	api.AlarmTableLost: {Kind: api.EventAlarmTableLost, Over: "its table does not count as lost any more"},
	api.AlarmDiskFull:  {Kind: api.EventAlarmDiskFull, Over: "its disk has room again, or the node has gone"},
	api.AlarmSnap:      {Kind: api.EventAlarmDriver, Over: "its Docker is not from snap any more, or the node has gone"},
}

// addAlarms adds the alarms of this moment. Lock held.
func (p *State) addAlarms(w *world.World, out map[string]events.Alarm) {
	for id, n := range w.Nodes {
		for _, a := range status.Alarms(w, n) {
			e := decisions[a.Code]
			e.Node, e.Name, e.Since, e.What = id, w.NameOf(id), w.Now, a.Detail
			out[a.Code+"/"+string(id)] = e
		}
		for driver, since := range n.LostDrivers {
			out["driver/"+string(id)+"/"+driver] = events.Alarm{
				Kind: api.EventAlarmDriver, Node: id, Name: p.NameOf(id), Since: since,
				What: "driver " + reason.Cut(driver, 64) + " does not work any more; its tasks move after " + world.DriverGrace.String(),
				Over: "driver " + reason.Cut(driver, 64) + " works again, or its node has gone",
			}
		}
	}
	if off := p.Core.ClockOff(); off > record.ClockLimit {
		out["clock"] = events.Alarm{
			Kind: api.EventAlarmClock, Node: p.ID, Name: p.Config.Name, Since: w.Now,
			What: "the clock is " + off.Round(time.Second).String() + " off from the other nodes'; it refuses to create jobs",
			Over: "the clock agrees with the other nodes' again",
		}
	}
	if since := p.Replica.FullSince(); !since.IsZero() {
		out["table"] = events.Alarm{
			Kind: api.EventAlarmTable, Node: p.ID, Name: p.Config.Name, Since: since,
			What: "the table is full, and new records are refused; orch rm removes jobs that are not needed",
			Over: "the table has room again",
		}
	}
}

// addAsideEvents adds an event about jobs that were taken out of the table after an absence.
func (p *State) addAsideEvents(a replica.Aside) {
	if !slices.ContainsFunc(a.Records, func(r gossip.Record) bool { return !record.IsPin(r.Key) }) {
		return // nobody misses where a removed job had its data
	}
	now := time.Now()
	p.Lock()
	for _, r := range a.Records {
		if strings.HasPrefix(r.Key, record.JobPrefix) {
			p.AsideLeft++
		}
	}
	p.Unlock()
	p.EventLog.Add(now, events.Alarm{
		Kind: api.EventAlarmSetAside, Node: p.ID, Name: p.Config.Name, Since: now,
		What: fmt.Sprintf("%d records that nobody else knows were set aside in %s; orch recover restores them", len(a.Records), a.File),
	}.Event())
}

// addUnservedEvents adds the events about slots that no node serves, and about lost ones that are
// back. Lock held.
func (p *State) addUnservedEvents(w *world.World) {
	t := p.teller()
	var out []api.Event
	for k, m := range w.Memory {
		if m.Vacancy == nil {
			continue
		}
		s, before := p.story(k), events.Open{}
		if s.open != nil {
			before = *s.open
		}
		some, is := t.Open(before, p.openSlot(w, k, m.Vacancy), w.Now)
		if out = append(out, some...); s.open == nil || len(some) > 0 {
			p.Revisions.Bump(k.Job)
		}
		s.open = &is
	}
	for k, s := range p.told.slots {
		if m := w.Memory[k]; s.open == nil || m != nil && m.Vacancy != nil {
			continue
		}
		out = append(out, t.Back(*s.open, w.Slots(k), w.Now)...)
		s.open = nil
		p.Revisions.Bump(k.Job)
	}
	slices.SortStableFunc(out, func(a, b api.Event) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), len(a.Task)-len(b.Task), cmp.Compare(a.Task, b.Task))
	})
	p.EventLog.Add(w.Now, out...)
}

// openSlot describes a slot that no node serves. Lock held.
func (p *State) openSlot(w *world.World, k record.SlotKey, v *world.Vacancy) events.OpenSlot {
	o := events.OpenSlot{Key: k, Record: w.Slots(k), Since: v.Since}
	j := p.Core.Job(k.Job)
	if j == nil {
		return o
	}
	o.Version, o.Why = j.Version(), status.WhyWaits(w, j, k).String()
	if a := o.Record; a != nil && !a.State.Final() {
		if o.OwnerFlaps = p.told.nodes[a.Owner()].Flaps; status.TaskState(w, j, k) == api.Lost {
			o.Gone, o.Why = true, "its node failed: "+w.Node(a.Owner()).Reason
		}
	}
	return o
}
