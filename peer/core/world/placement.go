package world

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A job can say which nodes may run its tasks: see [api.Job.Constraints], SpreadOver and MaxPerNode.
// Nodes that may not are not asked, or refuse. A task that runs where it may not is moved, as from a
// node that drains. All this does not hold for slots with data: the nodes that have the data take
// them whatever the job says, since no others can.

// traits returns what constraints compare of a node, and whether that is known.
func (n *Node) traits() (t api.Traits, known bool) {
	m := n.Record
	if m == nil || m.Removed {
		return t, false
	}
	return api.Traits{ID: n.ID, Name: m.Name, OS: m.OS, Arch: m.Arch, Labels: m.Labels, GPUs: m.GPUs}, true
}

// AbsentFor is how long a node takes no tasks with an image that does not exist for its platform. Then
// it looks again, since the image may have been published for more platforms.
const AbsentFor = time.Hour

// Misfit says which constraint of j a node does not meet, or nil. If this node does not know enough
// of it yet, the other one decides.
func (w *World) Misfit(j *record.Job, n *Node) *reason.Reason {
	if t, known := n.traits(); known && !j.Spec.Anywhere() {
		return reason.FromText(j.Spec.Misfit(t))
	}
	return nil
}

// ZoneOf returns the value of the label over which the tasks of j are spread.
func (n *Node) ZoneOf(j *record.Job) string {
	if j.Spec.SpreadOver == "" {
		return n.Zone
	}
	t, _ := n.traits()
	return t.Labels[j.Spec.SpreadOver]
}

// AnnotateCandidates adds to the nodes that could be asked for slots of j what j says about them.
func (w *World) AnnotateCandidates(j *record.Job, slots []int, nodes []bidding.Candidate) {
	for i := range nodes {
		n := w.Node(nodes[i].ID)
		nodes[i].Misfit, nodes[i].Zone = cmp.Or(w.Misfit(j, n), w.lacksAll(j, slots, n.ID)).String(), n.ZoneOf(j)
	}
}

// WhyMisplaced says why the node of a slot may not run it, or nil.
func (w *World) WhyMisplaced(j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if why := w.Misfit(j, n); why != nil {
		return reason.New(reason.Misplaced, n.NameOr("its node"), why)
	}
	if w.surplus(j)[a.Key.Slot] {
		return reason.New(reason.TooMany, n.NameOr("its node"), j.Spec.MaxPerNode, j.Spec.Name)
	}
	return nil
}

// surplus returns the slots of j that are too many for their nodes: those with the highest numbers.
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
