package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A job can say which nodes may run its tasks: see [api.Job.Constraints], SpreadOver and MaxPerNode. Other nodes are not
// asked to bid, or refuse. A task that runs where it may not is moved, as from a node that drains. A job that has run
// stays with its data whatever it says, since no other node can take it. A new one waits, see [World.WhyDataMisplaced].

// WhyMisfit says which constraint of j the node n does not meet, or returns nil. Without the member record of n it returns nil
// too, which leaves the check to n.
func (w *World) WhyMisfit(j *record.Job, n *Node) *reason.Reason {
	if t, known := n.traits(); known && !j.Spec.Anywhere() {
		return reason.FromText(j.Spec.Misfit(t))
	}
	return nil
}

// WhyDataMisplaced says that slot k of the new job j waits, since its constraints exclude the nodes with its data. It
// returns nil if the slot may start there.
func (w *World) WhyDataMisplaced(j *record.Job, k record.SlotKey) (why *reason.Reason) {
	if j == nil || j.Spec.Anywhere() || j.Lifecycle().Global || w.Index == nil {
		return nil
	}

	h := w.DataHolders(j, k)
	if h == nil || h.Fenced {
		return nil
	}
	if w.WasPlaced(j) || w.wasPointedAtData(j, k) {
		return nil
	}

	for _, id := range h.Nodes {
		misfit := w.WhyMisfit(j, w.Node(id))
		if misfit == nil || !w.Node(id).Up() {
			return nil
		}
		why = reason.New(reason.DataMisplaced, h.Why, w.NameOf(id), misfit, k)
	}
	return why
}

// wasPointedAtData reports whether a user may have said where the data of slot k of j are, as after a restore. The
// constraints of such a job may name machines that are gone.
func (w *World) wasPointedAtData(j *record.Job, k record.SlotKey) bool {
	if w.Pin(j, k) != nil { // a pin does not say whether a user or an earlier task has made it
		return true
	}
	return slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool {
		return w.Index.VolumeRecords[record.VolumeKey{Name: name, Engine: record.FormerEngine}] != nil
	})
}

// WasPlaced reports whether a node has accepted a task of j, in this run or an earlier one.
func (w *World) WasPlaced(j *record.Job) bool {
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if k.Incarnation == j.Incarnation() && a.Accepted() {
			return true
		}
	}

	r := w.Index.Runs[j.Spec.Name]
	if r == nil || r.Removed || !j.Lifecycle().Batch {
		return false
	}
	for _, run := range r.Runs {
		if len(run.Tasks) > 0 {
			return true
		}
	}
	return false
}

// traits returns the properties of the node that constraints test. They are known only if this node has its member record.
func (n *Node) traits() (t api.Traits, known bool) {
	m := n.Record
	if m == nil || m.Removed {
		return t, false
	}
	return api.Traits{ID: n.ID, Name: m.Name, OS: m.OS, Arch: m.Arch, Labels: m.Labels, GPUs: m.GPUs}, true
}

// ZoneOf returns the node's value of the label over which the tasks of j are spread, or its zone if j names no label.
func (n *Node) ZoneOf(j *record.Job) string {
	if j.Spec.SpreadOver == "" {
		return n.Zone
	}
	t, _ := n.traits()
	return t.Labels[j.Spec.SpreadOver]
}

// AnnotateCandidates sets two fields of each candidate for an auction of these slots of j: its zone, and why it may run
// none of the slots, if that is so.
func (w *World) AnnotateCandidates(j *record.Job, slots []int, nodes []bidding.Candidate) {
	for i := range nodes {
		n := w.Node(nodes[i].ID)
		nodes[i].Misfit, nodes[i].Zone = cmp.Or(w.WhyMisfit(j, n), w.lacksReplicasForAll(j, slots, n.ID)).String(), n.ZoneOf(j)
	}
}

// WhyMisplaced says why the owner of attempt a may not run it: the node does not meet a constraint of j, or has more tasks
// of j than MaxPerNode. It returns nil if the attempt may stay.
func (w *World) WhyMisplaced(j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if why := w.WhyMisfit(j, n); why != nil {
		return reason.New(reason.Misplaced, n.NameOr("its node"), why)
	}
	if w.surplus(j)[a.Key.Slot] {
		return reason.New(reason.TooMany, n.NameOr("its node"), j.Spec.MaxPerNode, j.Spec.Name)
	}
	return nil
}

// surplus returns which slots of j exceed MaxPerNode on their nodes: on each node, those with the highest numbers.
func (w *World) surplus(j *record.Job) map[int]bool {
	if j.Spec.MaxPerNode <= 0 {
		return nil
	}
	if slots, known := w.Surpluses[j]; known {
		return slots
	}

	slots, on := map[int]bool{}, map[api.NodeID]int{}
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() {
			on[a.Owner()]++
			slots[i] = on[a.Owner()] > j.Spec.MaxPerNode
		}
	}

	if w.Surpluses == nil {
		w.Surpluses = map[*record.Job]map[int]bool{}
	}
	w.Surpluses[j] = slots
	return slots
}
