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
func groupsOf(services []*compose.Service) []Group {
	var groups []Group
	for _, s := range services {
		if s.Job.Type != api.GlobalJob {
			groups = addToGroups(groups, s)
		}
	}
	return groups
}

// addToGroups merges the service with all groups that share a network namespace or a volume with it. It returns the
// other groups, followed by the merged one.
func addToGroups(groups []Group, s *compose.Service) []Group {
	var merged Group
	var others []Group
	for _, group := range groups {
		if group.sharesWith(s) {
			merged = append(merged, group...)
		} else {
			others = append(others, group)
		}
	}

	merged = append(merged, s)
	return append(others, merged)
}

// sharesWith reports whether the group shares a network namespace or a volume with the service.
func (g Group) sharesWith(s *compose.Service) bool {
	for _, member := range g {
		if networkOwner(member) == networkOwner(s) {
			return true
		}
	}
	return slices.ContainsFunc(s.Job.BindingVolumes(firstSlot), g.anyTiedTo)
}

// networkOwner returns the name of the job whose network namespace the service uses, which may be its own.
func networkOwner(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }

// mountsHostPath reports whether the service mounts a path that only the project's host has.
func mountsHostPath(s *compose.Service) bool { return s.Here() != "" }

// groups returns the groups that contain at least one service of this deploy.
func (p *Planner) groups() []Group {
	var services []*compose.Service
	for i := range p.Plan.Services {
		services = append(services, &p.Plan.Services[i])
	}
	services = append(services, p.otherServices()...)

	isUnaffected := func(g Group) bool { return len(p.inDeploy(g)) == 0 }
	return slices.DeleteFunc(groupsOf(services), isUnaffected)
}

// otherServices returns the project's services that are not part of this deploy. They are copies, so changing them has
// no effect.
func (p *Planner) otherServices() []*compose.Service {
	hostIsKnown := p.Host.ID != "" && p.HostHasPaths

	var others []*compose.Service
	for _, s := range p.AllServices {
		if p.Plan.Has(s.Job.Name) {
			continue
		}

		// A service that mounts host paths would be pinned to the host if it were deployed.
		if hostIsKnown && mountsHostPath(&s) {
			addConstraint(&s.Job, OnNode(p.Host.ID))
		}
		others = append(others, &s)
	}
	return others
}

// inDeploy returns the services of the group that are part of this deploy.
func (p *Planner) inDeploy(g Group) Group {
	var selected Group
	for _, s := range g {
		if p.Plan.Has(s.Job.Name) {
			selected = append(selected, s)
		}
	}
	return selected
}

// firstSlot is the slot of a job's first task, whose volumes decide where a service is placed.
const firstSlot = 0

// isTiedTo reports whether the service's first task must run on the machine that stores the named volume.
func isTiedTo(s *compose.Service, volume string) bool {
	return slices.Contains(s.Job.BindingVolumes(firstSlot), volume)
}

// anyTiedTo reports whether the named volume ties at least one service of the group to its machine.
func (g Group) anyTiedTo(volume string) bool {
	return slices.ContainsFunc(g, func(s *compose.Service) bool { return isTiedTo(s, volume) })
}

// allTiedTo reports whether the named volume ties every service of the group to its machine.
func (g Group) allTiedTo(volume string) bool {
	for _, s := range g {
		if !isTiedTo(s, volume) {
			return false
		}
	}
	return true
}

// volumeName returns the name that the volume has for a job's first task.
func volumeName(volume api.Volume) string { return volume.For(firstSlot).Source }

// isPerTask reports whether each task gets its own volume, whose name depends on the slot.
func isPerTask(volume api.Volume) bool { return volumeName(volume) != volume.Source }

// volumes returns the named volumes that tie any of the group's services to a machine, without duplicates.
func (g Group) volumes() []api.Volume {
	var volumes []api.Volume
	listed := map[string]bool{}
	for _, s := range g {
		for _, volume := range s.Job.Volumes {
			if listed[volume.Source] {
				continue
			}
			if volume.Named() && isTiedTo(s, volumeName(volume)) {
				listed[volume.Source] = true
				volumes = append(volumes, volume)
			}
		}
	}
	return volumes
}

// primaries filters the cluster's volume records down to the primaries (the live data) of the volumes that tie the group to a machine.
func (g Group) primaries(records []api.VolumeCopy) []api.VolumeCopy {
	var currentVolumes []api.VolumeCopy
	for _, record := range records {
		isPrimary := record.Used && !record.Shared
		if isPrimary && g.anyTiedTo(record.Name) {
			currentVolumes = append(currentVolumes, record)
		}
	}
	return currentVolumes
}

// pinAll pins all services of the group to the node.
func (g Group) pinAll(node api.NodeID) {
	for _, s := range g {
		pin(s, node)
	}
}

// pin constrains the service to the node, unless it already has that constraint.
func pin(s *compose.Service, node api.NodeID) {
	constraint := OnNode(node)
	if !slices.Contains(s.Job.Constraints, constraint) {
		addConstraint(&s.Job, constraint)
	}
}

// addConstraint appends a constraint to the job, without affecting other jobs that share its slice.
func addConstraint(job *api.Job, constraint string) {
	job.Constraints = append(slices.Clip(job.Constraints), constraint)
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
