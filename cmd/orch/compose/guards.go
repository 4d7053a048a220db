package compose

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// inheritGuards writes into each domain of the plan the guards that it inherits from other services of the files. Nodes would apply these
// too, but only while the other job is stored. A path must not be open before that, after it, or if that job fails to deploy.
func (m *maker) inheritGuards() {
	written := m.writtenDomains()
	for i := range m.plan.Services {
		s := &m.plan.Services[i]
		for at, d := range s.Job.Domains {
			if d.Allow != api.AllowAll {
				s.Job.Domains[at] = WithInheritedGuards(d, s.Name, written)
			}
		}

		// The reverse also holds: a service must not get the longer path that another one guards, only because that is missing.
		for _, domains := range written {
			s.Job.AddGuardedPaths(slices.DeleteFunc(slices.Clone(domains), func(d api.Domain) bool { return !d.Guarded() }))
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

// WithInheritedGuards returns d, a domain of the named service, with each kind of guard that it lacks. That comes from the other service
// with the longest path that includes the path of d.
func WithInheritedGuards(d api.Domain, service string, written map[string][]api.Domain) api.Domain {
	var above []api.Domain
	for _, other := range sorted(written) {
		if match, ok := api.MatchDomain(written[other], d.Name, d.Path); ok && other != service && match.Name == d.Name {
			above = append(above, match)
		}
	}
	slices.SortStableFunc(above, func(a, b api.Domain) int { return cmp.Compare(len(b.Path), len(a.Path)) })

	for _, other := range above {
		d = d.WithGuards(other).WithGuards(d)
	}
	return d
}
