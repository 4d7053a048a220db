package world

import (
	"math/big"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file predicts whether one more task fits beside the others on a node, apart from capacity. The queue, the mover
// and the forecasts each have their own model of where tasks will be, and pass in its counts. The node itself decides
// with [bidding.Ledger.CheckFit].

// A Conflict is what keeps a task off a node that has enough capacity.
type Conflict int

// The conflicts, in the order in which they are checked.
const (
	NoConflict    Conflict = iota
	GroupConflict          // the node has a task of the same anti-affinity group, or is reserved for one
	LimitConflict          // the node has as many tasks of the job as it may have
	PortConflict           // a task of another job needs the same host port
)

// A NewTask is a task that a model wants to add to a node.
type NewTask struct {
	Job          *record.Job
	IgnoresLimit bool // it has to run on the node, which overrides [api.Job.MaxPerNode]
	IgnoresGroup bool // see [World.IsExemptFromApart]
}

// NewTaskOn returns the slot's next task, with the exemptions that it has on the node.
func (w *World) NewTaskOn(node api.NodeID, job *record.Job, key record.SlotKey) NewTask {
	return NewTask{
		Job:          job,
		IgnoresLimit: job.Spec.MaxPerNode > 0 && slices.Contains(w.PreferredNodesOf(job, []int{key.Slot}), node),
		IgnoresGroup: job.Spec.Apart != "" && w.IsExemptFromApart(node, job, key),
	}
}

// ConflictOn returns what keeps the task off a node. tasksOf returns how many tasks of a job the caller's model has there.
func (w *World) ConflictOn(node api.NodeID, task NewTask, tasksOf func(*record.Job) int) Conflict {
	spec := &task.Job.Spec
	keepsAway := func(other *record.Job) bool {
		return tasksOf(other) > 0 || w.isReservedFor(other, node, spec) || w.isKeptForRollback(other, node, spec)
	}
	if !task.IgnoresGroup && slices.ContainsFunc(w.JobsApartFrom(spec), keepsAway) {
		return GroupConflict
	}

	if limit := task.nodeLimit(); limit != bidding.NoNodeLimit && tasksOf(task.Job) >= limit {
		return LimitConflict
	}

	if len(spec.HostPorts()) == 0 {
		return NoConflict
	}

	ports := hostPortsOf(spec)
	for other := range w.Index.With(index.Ports).Values() {
		if ports.conflictIn(&other.Spec) != nil && tasksOf(other) > 0 {
			return PortConflict
		}
	}
	return NoConflict
}

// MayConflictWith reports whether tasks of the other job can keep the task off their node.
func (t NewTask) MayConflictWith(other *api.Job) bool {
	spec := &t.Job.Spec
	if other.Name == spec.Name {
		return t.nodeLimit() != bidding.NoNodeLimit
	}
	return sharesHostPort(spec, other) || !t.IgnoresGroup && api.MustStayApart(spec, other)
}

// nodeLimit returns how many tasks of its job the task's node may have.
func (t NewTask) nodeLimit() int {
	maxPerNode := t.Job.Spec.MaxPerNode
	if t.IgnoresLimit {
		maxPerNode = 0
	}
	return bidding.NodeLimit(maxPerNode, t.Job.Spec.HostPorts())
}

// sharesHostPort reports whether the jobs have conflicting host ports.
func sharesHostPort(a, b *api.Job) bool {
	return len(b.Ports) > 0 && hostPortsOf(a).conflictIn(b) != nil
}

// hostPorts are the host ports of a job, prepared for comparisons with many other jobs.
type hostPorts struct {
	all     []api.Port
	numbers big.Int // has a bit for each port number
}

func hostPortsOf(spec *api.Job) *hostPorts {
	ports := &hostPorts{all: spec.HostPorts()}
	for _, port := range ports.all {
		ports.numbers.SetBit(&ports.numbers, int(uint16(port.Published)), 1)
	}
	return ports
}

// conflictIn returns the first host port of the other job that conflicts with one of these, or nil.
func (p *hostPorts) conflictIn(other *api.Job) *api.Port {
	for i := range other.Ports {
		port := &other.Ports[i]
		if p.numbers.Bit(int(uint16(port.Published))) == 1 && !port.Ingress() && slices.ContainsFunc(p.all, port.Collides) {
			return port
		}
	}
	return nil
}

// LiveTasksOn counts the live tasks of a job that the table shows on a node.
func (w *World) LiveTasksOn(node api.NodeID, job *record.Job) (count int) {
	for _, task := range w.Index.Slots.Get(job.Spec.Name) {
		if task.Owner() == node && task.State.Live() {
			count++
		}
	}
	return count
}
