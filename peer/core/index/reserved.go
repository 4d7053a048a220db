package index

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Reserved sums the resources of the tasks that the table assigns to one node. The node itself may count more, such as containers that
// are being stopped, but never less.
type Reserved struct {
	Resources api.Resources
	Tasks     int
	Excess    api.Bytes // by how much the working sets of attempts exceed their reservations
}

// reserve adds an assignment's resources to its node's total in Reserved if sign is +1, and subtracts them if sign is -1. The amounts
// come from the job as currently indexed. Nil, finished and not yet accepted assignments are ignored.
func (x *Index) reserve(a *record.Assignment, sign int) {
	if a == nil || a.State.Final() || a.State == record.Awarded {
		return
	}

	j := x.Jobs[a.Key.Job]
	if j == nil || j.Incarnation() != a.Key.Incarnation {
		return
	}

	sum, resources := x.Reserved[a.Owner()], j.SpecFor(a).Resources
	excess := max(0, a.WorkingSet-resources.Memory)
	if sign < 0 {
		excess = -excess
		resources = api.Resources{}.Sub(resources)
	}

	sum = Reserved{sum.Resources.Add(resources), sum.Tasks + sign, sum.Excess + excess}
	x.Reserved[a.Owner()] = sum
	if sum.Tasks == 0 {
		delete(x.Reserved, a.Owner())
	}
}

// reserveJob adds (sign +1) or subtracts (sign -1) the reservations of all assignments of the named job.
func (x *Index) reserveJob(name string, sign int) {
	for _, a := range x.Slots[name] {
		x.reserve(a, sign)
	}
}
