package core

import (
	"cmp"
	"fmt"
	"slices"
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

// ownLabels returns the labels of this node.
func (c *Core) ownLabels() map[string]string {
	if m := c.index.Members[c.cfg.ID]; m != nil && !m.Removed {
		return c.labels(m.Given)
	}
	return c.labels(nil)
}

// misfit refuses the tasks of a job if this node does not meet a constraint. It returns nil if the
// node meets them all.
func (c *Core) misfit(j api.Job) *api.Refusal {
	if j.Anywhere() {
		return nil
	}
	own := api.Traits{ID: c.cfg.ID, Name: c.cfg.Name, OS: c.cfg.OS, Arch: c.cfg.Arch, Labels: c.ownLabels(), GPUs: c.cfg.GPUs}
	if why := j.Misfit(own); why != "" {
		return &api.Refusal{Code: bidding.CodeConstraint, Retry: bidding.RetryNever, Reason: why}
	}
	return nil
}

// absentFor is how long a node takes no tasks with an image that does not exist for its platform. Then
// it looks again, since the image may have been published for more platforms.
const absentFor = time.Hour

// noteAbsent remembers that an image does not exist for the platform of this machine. A bid must not
// wait for a registry, so a node finds that out when it pulls the image.
func (c *Core) noteAbsent(image string, now time.Time) {
	for other, at := range c.absent {
		if now.Sub(at) >= absentFor {
			delete(c.absent, other)
		}
	}
	c.absent[image] = now
}

// absentImage refuses tasks with an image that does not exist for the platform of this machine.
func (c *Core) absentImage(image string, now time.Time) *api.Refusal {
	at, known := c.absent[image]
	left := at.Add(absentFor).Sub(now)
	if !known || left <= 0 {
		return nil
	}
	return &api.Refusal{
		Code: bidding.CodeNoPlatform, Retry: bidding.RetryAfter, After: api.Duration(left.Round(time.Second)),
		Reason: fmt.Sprintf("image %s does not exist for %s/%s", image, c.cfg.OS, c.cfg.Arch),
	}
}

// misfit says which constraint of j a node does not meet, or nil. If this node does not know enough
// of it yet, the other one decides.
func (w *World) misfit(j *record.Job, n *Node) *reason.Reason {
	if t, known := n.traits(); known && !j.Spec.Anywhere() {
		return reason.FromText(j.Spec.Misfit(t))
	}
	return nil
}

// zoneOf returns the value of the label over which the tasks of j are spread.
func (n *Node) zoneOf(j *record.Job) string {
	if j.Spec.SpreadOver == "" {
		return n.Zone
	}
	t, _ := n.traits()
	return t.Labels[j.Spec.SpreadOver]
}

// place adds to the nodes that could be asked for slots of j what j says about them.
func (w *World) place(j *record.Job, slots []int, nodes []bidding.Candidate) {
	for i := range nodes {
		n := w.Node(nodes[i].ID)
		nodes[i].Misfit, nodes[i].Zone = cmp.Or(w.misfit(j, n), w.lacksAll(j, slots, n.ID)).String(), n.zoneOf(j)
	}
}

// whyMisplaced says why the node of a slot may not run it, or nil.
func (w *World) whyMisplaced(j *record.Job, a *record.Assignment) *reason.Reason {
	n := w.Node(a.Owner())
	if why := w.misfit(j, n); why != nil {
		return reason.New(reason.Misplaced, n.label("its node"), why)
	}
	if w.surplus(j)[a.Key.Slot] {
		return reason.New(reason.TooMany, n.label("its node"), j.Spec.MaxPerNode, j.Spec.Name)
	}
	return nil
}

// surplus returns the slots of j that are too many for their nodes: those with the highest numbers.
func (w *World) surplus(j *record.Job) map[int]bool {
	if j.Spec.MaxPerNode <= 0 {
		return nil
	}
	if slots, known := w.surpluses[j]; known {
		return slots
	}
	slots, on := map[int]bool{}, map[api.NodeID]int{}
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.State.Live() {
			on[a.Owner()]++
			slots[i] = on[a.Owner()] > j.Spec.MaxPerNode
		}
	}
	if w.surpluses == nil {
		w.surpluses = map[*record.Job]map[int]bool{}
	}
	w.surpluses[j] = slots
	return slots
}

// whyMisplacedStays says why a slot stays on a node that may not run it, or nil.
func (w *World) whyMisplacedStays(j *record.Job, a *record.Assignment) *reason.Reason {
	h := w.holders(j, a.Key)
	if h == nil || !slices.Contains(h.nodes, a.Owner()) {
		return nil
	}
	switch why := w.whyMisplaced(j, a); {
	case why == nil:
		return nil
	case h.guest:
		return reason.New(reason.MisplacedSidecar, h.has, why)
	default:
		return reason.New(reason.MisplacedHolder, h.has, why)
	}
}
