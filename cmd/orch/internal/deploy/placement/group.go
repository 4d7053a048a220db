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
func groupsOf(services []*compose.Service) (groups []Group) {
	network := func(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	for _, s := range services {
		if s.Job.Type == api.GlobalJob {
			continue
		}

		// Merge all groups that share a network namespace or a volume with this service.
		var merged Group
		groups = slices.DeleteFunc(groups, func(g Group) bool {
			shares := slices.ContainsFunc(g, func(o *compose.Service) bool {
				return network(o) == network(s) ||
					slices.ContainsFunc(s.Job.BindingVolumes(0), func(name string) bool { return binds(o, name) })
			})
			if shares {
				merged = append(merged, g...)
			}
			return shares
		})
		groups = append(groups, append(merged, s))
	}
	return groups
}

// groups returns the groups that contain at least one service of this deploy. The project's other services are included as copies, so
// changing them has no effect.
func (p *Planner) groups() []Group {
	var services []*compose.Service
	for i := range p.Plan.Services {
		services = append(services, &p.Plan.Services[i])
	}

	for _, s := range p.All {
		if p.Plan.Has(s.Job.Name) {
			continue
		}

		// A service that mounts local paths would be pinned to this node if it were deployed.
		if s.Here() != "" && p.Self.ID != "" && p.Local {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), OnNode(p.Self.ID))
		}
		services = append(services, &s)
	}

	return slices.DeleteFunc(groupsOf(services), func(g Group) bool {
		return !slices.ContainsFunc(g, func(s *compose.Service) bool { return p.Plan.Has(s.Job.Name) })
	})
}

// binds reports whether the service's first task must run on the machine that stores the named volume.
func binds(s *compose.Service, volume string) bool {
	return slices.Contains(s.Job.BindingVolumes(0), volume)
}

// volumes returns the named volumes that tie any of the group's services to a machine, without duplicates.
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

// primaries filters the cluster's volume records down to the primaries (the live data) of the volumes that tie the group to a machine.
func (g Group) primaries(records []api.VolumeCopy) (found []api.VolumeCopy) {
	for _, v := range records {
		if v.Used && !v.Shared && slices.ContainsFunc(g, func(s *compose.Service) bool { return binds(s, v.Name) }) {
			found = append(found, v)
		}
	}
	return found
}

// constrain pins the selected services of the group to the node.
func (g Group) constrain(node api.NodeID, selected func(*compose.Service) bool) {
	for _, s := range g {
		if pin := OnNode(node); selected(s) && !slices.Contains(s.Job.Constraints, pin) {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), pin)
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
