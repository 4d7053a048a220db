package world

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A job can restrict which nodes run its tasks: see [api.Job.Constraints], SpreadOver and MaxPerNode. Excluded nodes are not asked to bid,
// or refuse. A task on an excluded node is moved, as if the node were draining. Data overrides these rules: a job that has already run
// stays with its data, because no other node can run it. A new job waits instead, see [World.WhyDataMisplaced].

// WhyConstraintUnmet names a constraint of the job that the node does not meet, or returns nil. It also returns nil if the node's member
// record is missing, in which case that node checks the constraints itself.
func (w *World) WhyConstraintUnmet(j *record.Job, n *Node) *reason.Reason {
	if traits, known := n.traits(); known && !j.Spec.Anywhere() {
		return reason.FromText(j.Spec.Misfit(traits))
	}
	return nil
}

// WhyDataMisplaced returns a reason if a slot of a new job must wait because the job's constraints exclude every node with its data.
// Otherwise it returns nil.
func (w *World) WhyDataMisplaced(j *record.Job, k record.SlotKey) (why *reason.Reason) {
	if j == nil || j.Spec.Anywhere() || j.Lifecycle().Global || w.Index == nil {
		return nil
	}

	holders := w.DataHolders(j, k)
	if holders == nil || holders.Fenced {
		return nil
	}

	// Data overrides the constraints once the job has run, or a user has chosen its node.
	if w.WasPlaced(j) || w.wasPointedAtData(j, k) {
		return nil
	}

	for _, id := range holders.Nodes {
		misfit := w.WhyConstraintUnmet(j, w.Node(id))
		if misfit == nil || !w.Node(id).Up() {
			return nil
		}
		why = reason.New(reason.DataMisplaced, holders.Why, w.NameOf(id), misfit, k)
	}
	return why
}

// wasPointedAtData reports whether a user may have specified where the slot's data is, for example after a restore. The constraints of such
// a job may name nodes that no longer exist.
func (w *World) wasPointedAtData(j *record.Job, k record.SlotKey) bool {
	if w.Pin(j, k) != nil { // a pin does not record whether a user or an earlier task created it
		return true
	}
	return slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool {
		return w.Index.VolumeRecords[record.VolumeKey{Name: name, Engine: record.FormerEngine}] != nil
	})
}

// WasPlaced reports whether any node has accepted one of the job's tasks, in the current run or an earlier one.
func (w *World) WasPlaced(j *record.Job) bool {
	for k, a := range w.Index.Slots[j.Spec.Name] {
		if k.Incarnation == j.Incarnation() && a.Accepted() {
			return true
		}
	}

	// Each run of a batch job is a new incarnation, so earlier runs must be looked up in its history.
	history := w.Index.Runs[j.Spec.Name]
	if history == nil || history.Removed || !j.Lifecycle().Batch {
		return false
	}
	for _, run := range history.Runs {
		if len(run.Tasks) > 0 {
			return true
		}
	}
	return false
}

// traits returns the node properties that constraints are matched against. They are known only if the node's member record is available.
func (n *Node) traits() (t api.Traits, known bool) {
	m := n.Record
	if m == nil || m.Removed {
		return t, false
	}
	return api.Traits{ID: n.ID, Name: m.Name, OS: m.OS, Arch: m.Arch, Labels: m.Labels, GPUs: m.GPUs}, true
}

// ZoneOf returns the failure domain that the node belongs to when the job's tasks are spread. That is the node's value for the job's
// SpreadOver label, or the node's zone if the job names no label.
func (n *Node) ZoneOf(j *record.Job) string {
	if j.Spec.SpreadOver == "" {
		return n.Zone
	}
	t, _ := n.traits()
	return t.Labels[j.Spec.SpreadOver]
}

// AnnotateCandidates prepares the candidate nodes for an auction of the given slots. It sets each candidate's Zone, and sets Misfit to an
// explanation if the candidate can run none of the slots.
func (w *World) AnnotateCandidates(j *record.Job, slots []int, nodes []bidding.Candidate) {
	for i := range nodes {
		n := w.Node(nodes[i].ID)
		nodes[i].Misfit, nodes[i].Zone = cmp.Or(w.WhyConstraintUnmet(j, n), w.lacksReplicasForAll(j, slots, n.ID)).String(), n.ZoneOf(j)
	}
}

// WhyMisplaced returns a reason if the assignment violates the job's placement rules: its node fails a constraint, or runs more of the
// job's tasks than MaxPerNode allows. It returns nil if the task may stay.
func (w *World) WhyMisplaced(j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if why := w.WhyConstraintUnmet(j, n); why != nil {
		return reason.New(reason.Misplaced, n.NameOr("its node"), why)
	}
	if w.surplus(j)[a.Key.Slot] {
		return reason.New(reason.ExceedsMaxPerNode, n.NameOr("its node"), j.Spec.MaxPerNode, j.Spec.Name)
	}
	return nil
}

// surplus returns the slots that exceed the job's MaxPerNode limit. On each node, the slots with the highest numbers count as the excess.
// The result is cached.
func (w *World) surplus(j *record.Job) map[int]bool {
	if j.Spec.MaxPerNode <= 0 {
		return nil
	}
	if slots, known := w.Surpluses[j]; known {
		return slots
	}

	slots, tasksPerNode := map[int]bool{}, map[api.NodeID]int{}
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() {
			tasksPerNode[a.Owner()]++
			slots[i] = tasksPerNode[a.Owner()] > j.Spec.MaxPerNode
		}
	}

	if w.Surpluses == nil {
		w.Surpluses = map[*record.Job]map[int]bool{}
	}
	w.Surpluses[j] = slots
	return slots
}
