package compose

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// inheritGuards writes into each domain of the plan the guards that it inherits from the other domains of the files. Nodes would apply
// these too, but only while the other domain is stored. A path must not be open before that, after it, or if its job fails to deploy.
func (m *maker) inheritGuards() {
	written := m.writtenDomains()
	rules := domains.Rules{}
	var guarded []api.Domain
	for _, service := range slices.Sorted(maps.Keys(written)) {
		for _, d := range written[service] {
			rules.Add(service, d)
			if d.Guarded() && d.Path != "" {
				guarded = append(guarded, d)
			}
		}
	}

	for i := range m.plan.Services {
		job := &m.plan.Services[i].Job
		names := map[string]bool{}
		for at, d := range job.Domains {
			job.Domains[at], _ = rules.Inherit(d)
			names[d.Name] = true
		}

		// The reverse also holds: a service must not get the longer path that another one guards, only because that is missing.
		job.AddGuardedPaths(slices.DeleteFunc(slices.Clone(guarded), func(d api.Domain) bool { return !names[d.Name] }))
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
