package compose

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// inheritGuards writes into each domain of the plan the guards that it inherits from other services of the files. Nodes would apply these
// too, but only while the other job is stored. A path must not be open before that, after it, or if that job fails to deploy.
func (m *maker) inheritGuards() {
	written := m.writtenDomains()
	for i := range m.plan.Services {
		s := &m.plan.Services[i]
		for at, d := range s.Job.Domains {
			if d.Allow != api.AllowAll {
				s.Job.Domains[at] = domains.WithInheritedGuards(d, s.Name, written)
			}
		}

		// The reverse also holds: a service must not get the longer path that another one guards, only because that is missing.
		for _, others := range written {
			s.Job.AddGuardedPaths(slices.DeleteFunc(slices.Clone(others), func(d api.Domain) bool { return !d.Guarded() }))
		}
	}
}

// writtenDomains returns the domains of all services of the files, by service. That includes those which the command leaves out. These
// are not checked, so their findings are dropped.
func (m *maker) writtenDomains() map[string][]api.Domain {
	written := map[string][]api.Domain{}
	for name, service := range m.AllServices() {
		var job api.Job
		scratch := &maker{Project: m.Project}
		part{maker: scratch, ServiceConfig: service, job: &job}.parseDomains()
		written[name] = job.Domains
	}
	return written
}
