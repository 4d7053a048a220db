package index

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// PortOwner returns the job from which next, the version after old, would take its port p, or nil.
func (x *Index) PortOwner(p api.Port, old, next *record.Job) *record.Job {
	if !p.Ingress() || !next.ShouldRun() || old != nil && old.ShouldRun() && old.Spec.HasIngress(p.Published) {
		return nil
	}
	var others []*record.Job
	for _, j := range x.Jobs {
		if j.Spec.HasIngress(p.Published) {
			others = append(others, j)
		}
	}
	slices.SortFunc(others, record.ByName)
	return record.IngressOwners(others)[p.Published]
}

// DropTakenPorts takes from next, with which a job goes back by itself from old, the ports of all nodes that others have by now.
// Nobody could be told of a refusal, and the earlier form is of use without them. It returns words for what it has left out.
func (x *Index) DropTakenPorts(old, next *record.Job) (said string) {
	next.Spec.Ports = slices.DeleteFunc(slices.Clone(next.Spec.Ports), func(p api.Port) bool {
		holder := x.PortOwner(p, old, next)
		if holder != nil {
			said = fmt.Sprintf("; port %d stays with %s", p.Published, holder.Spec.Name)
		}
		return holder != nil
	})
	return said
}
