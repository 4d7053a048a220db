package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A Group is a set of services that must run on one machine, because they share volumes or a network namespace.
type Group []*compose.Service

// groupsOf partitions services into groups, which may have a single service. Global services are left out.
func groupsOf(services []*compose.Service) (all []Group) {
	network := func(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	for _, s := range services {
		if s.Job.Type == api.GlobalJob {
			continue
		}

		var joined Group
		all = slices.DeleteFunc(all, func(g Group) bool {
			joins := slices.ContainsFunc(g, func(o *compose.Service) bool {
				return network(o) == network(s) ||
					slices.ContainsFunc(s.Job.BindingVolumes(0), func(name string) bool { return binds(o, name) })
			})
			if joins {
				joined = append(joined, g...)
			}
			return joins
		})
		all = append(all, append(joined, s))
	}
	return all
}

// groups returns the groups in which at least one service is deployed now. The services of the Compose files that are not
// deployed now are members too, but as copies, so that changing them has no effect.
func (p *Planner) groups() []Group {
	var services []*compose.Service
	for i := range p.Plan.Services {
		services = append(services, &p.Plan.Services[i])
	}

	for _, s := range p.All {
		if p.Plan.Has(s.Job.Name) {
			continue
		}
		if s.Here() != "" && p.Self.ID != "" && p.Local {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), OnNode(p.Self.ID))
		}
		services = append(services, &s)
	}

	return slices.DeleteFunc(groupsOf(services), func(g Group) bool {
		return !slices.ContainsFunc(g, func(s *compose.Service) bool { return p.Plan.Has(s.Job.Name) })
	})
}

// binds reports whether the first task of s has to run on the machine that has the named volume.
func binds(s *compose.Service, volume string) bool {
	return slices.Contains(s.Job.BindingVolumes(0), volume)
}

// volumes returns the named volumes that tie a service of g to a machine, each once.
func (g Group) volumes() (out []api.Volume) {
	for _, s := range g {
		for _, v := range s.Job.Volumes {
			if v.Named() && binds(s, v.For(0).Source) &&
				!slices.ContainsFunc(out, func(o api.Volume) bool { return o.Source == v.Source }) {
				out = append(out, v)
			}
		}
	}
	return out
}

// primaries returns those of the cluster's volume records that have the live data of a volume which ties g to a machine.
func (g Group) primaries(records []api.VolumeCopy) (have []api.VolumeCopy) {
	for _, v := range records {
		if v.Used && !v.Shared && slices.ContainsFunc(g, func(s *compose.Service) bool { return binds(s, v.Name) }) {
			have = append(have, v)
		}
	}
	return have
}

// constrain lets the services of g for which selected returns true run only on node.
func (g Group) constrain(node api.NodeID, selected func(*compose.Service) bool) {
	for _, s := range g {
		if at := OnNode(node); selected(s) && !slices.Contains(s.Job.Constraints, at) {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), at)
		}
	}
}

// String returns the names of the services, sorted and separated by commas.
func (g Group) String() string {
	var names []string
	for _, s := range g {
		names = append(names, s.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
