package core

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ingressTaken returns the refusal of a job that wants a port of this node which belongs to another
// service on every node, or nil.
func (c *Core) ingressTaken(spec api.Job) *api.Refusal {
	own := spec.HostPorts()
	if len(own) == 0 {
		return nil
	}
	ingress := record.IngressOwners(c.index.SortedJobs())
	for _, p := range own {
		j := ingress[p.Published]
		if j != nil && j.Spec.Name != spec.Name && slices.ContainsFunc(j.Spec.Ports, func(q api.Port) bool { return q.Ingress() && q.Collides(p) }) {
			return &api.Refusal{Code: bidding.CodePortTaken, Retry: bidding.RetryCapacity, Reason: reason.New(reason.PortLeads, p.Published, j.Spec.Name).String()}
		}
	}
	return nil
}
