package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// NewVolumes are volumes of one group of services that have to be created on one node before any of the services starts.
//
// Otherwise services that start at the same time could each create a shared volume on a different machine. The cluster would
// keep the older one, and a service that had done its work in the other would do it again.
type NewVolumes struct {
	Node    api.NodeID // "" if no node could be chosen; then the volumes cannot be created in advance
	Volumes []api.Volume

	group Group
	byAll bool // Volumes is a single volume, which all services of the group mount
}

// placeVolumes chooses the node on which to create the group's missing volumes. It uses the node of the existing volumes (the primaries),
// or else a node that can run all of the group's services.
//
// It returns false if nothing must be created in advance: no volume is missing, a constraint or an existing volume mounted by every service
// already determines the node, or this is a dry run.
func (p *Planner) placeVolumes(g Group, primaries []api.VolumeCopy, nodes []api.Node, auction Auction) (result NewVolumes, ok bool) {
	result.group = g
	exists := map[string]bool{}
	for _, v := range primaries {
		result.Node, exists[v.Name] = cmp.Or(result.Node, v.Node), true
	}

	// Volumes that the cluster is about to adopt count as existing on the project's host.
	for _, s := range g {
		for _, v := range s.Adopts {
			result.Node = cmp.Or(result.Node, p.Self.ID)
			exists[v.Source] = true
		}
	}

	// Collect the missing volumes that the services of this deploy need.
	all := g.volumes()
	isNew := func(v api.Volume) bool { return !exists[v.For(0).Source] }
	isPerTask := func(v api.Volume) bool { return v.For(0).Source != v.Source }
	result.Volumes = slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return !isNew(v) || !slices.ContainsFunc(g, func(s *compose.Service) bool {
			return p.Plan.Has(s.Job.Name) && binds(s, v.For(0).Source)
		})
	})
	if len(result.Volumes) == 0 || NodeOf(g[0].Job.Constraints) != "" {
		return NewVolumes{}, false
	}

	// One volume that all services mount is enough: they follow it, and create their other volumes beside it.
	common := slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return slices.ContainsFunc(g, func(s *compose.Service) bool { return !binds(s, v.For(0).Source) })
	})
	decided := slices.ContainsFunc(common, func(v api.Volume) bool { return !isNew(v) })
	if len(common) > 0 && result.Node == "" {
		result.Volumes, result.byAll = common[:1], true
	}

	if slices.ContainsFunc(result.Volumes, isPerTask) {
		result.Node = "" // each task has a volume of its own, on any node
	} else if result.Node == "" {
		result.Node = p.chooseNode(g, nodes, auction)
	}

	// A dry run creates no volumes, so pin the new services to show the same placement.
	if p.DryRun && result.Node != "" {
		g.constrain(result.Node, func(s *compose.Service) bool { _, deployed := p.Jobs[s.Job.Name]; return !deployed })
	}
	return result, !p.DryRun && !decided
}

// chooseNode returns a node that can run the whole group, or "" if there is none. It simulates an auction for a single task that combines
// the reservations, volumes and ports of all the services. It prefers the project's host (p.Self) if a disabled service would need the
// volumes there.
func (p *Planner) chooseNode(g Group, nodes []api.Node, auction Auction) api.NodeID {
	// Base the combined job on a service of this deploy that has its own network namespace.
	i := slices.IndexFunc(g, func(s *compose.Service) bool { return p.Plan.Has(s.Job.Name) && s.Job.NetworkOf() == "" })
	if i < 0 {
		return ""
	}

	job := g[i].Job
	job.Replicas = 1
	job.Schedule = ""
	job.TimeZone = ""
	job.Ports = nil
	job.Resources = api.Resources{}
	job.Limits = api.Resources{}

	// Exclude the nodes on which any service of the group could not run.
	for _, n := range nodes {
		if slices.ContainsFunc(g, func(s *compose.Service) bool {
			return api.Lacks(s.Job.Access().Needs(), n.Allow) != "" ||
				api.Job{ContainerOptions: s.Job.ContainerOptions}.Misfit(n.Traits()) != ""
		}) {
			job.Constraints = append(slices.Clip(job.Constraints), "node.id!="+string(n.ID))
		}
	}

	for _, s := range g {
		job.Resources = job.Resources.Add(s.Job.Resources)
		if job.NetworkMode == "" {
			job.Ports = append(job.Ports, s.Job.HostPorts()...)
		}
	}

	// Mount all of the group's volumes, so that a node that already has one from docker compose wins the auction.
	for k, v := range g.volumes() {
		if !binds(g[i], v.For(0).Source) {
			v.Target = fmt.Sprintf("/orch-volume-%d", k)
			job.Volumes = append(slices.Clip(job.Volumes), v)
		}
	}

	if p.isWantedHere(g) {
		pinned := job
		pinned.Constraints = append(slices.Clip(job.Constraints), OnNode(p.Self.ID))
		if node := auction(pinned); node != "" {
			return node
		}
	}
	return auction(job)
}

// NotCreated is the fallback for when the caller could not create a group's volumes in advance. It keeps the services on one machine by
// other means. If they all mount one volume, or if no node was chosen, one service starts first and creates the volume. Otherwise the
// services are pinned to the chosen node until the next deploy.
func (p *Planner) NotCreated(volumes NewVolumes) {
	if volumes.byAll || volumes.Node == "" {
		p.startOneFirst(volumes.group)
		return
	}
	volumes.group.constrain(volumes.Node, func(*compose.Service) bool { return true })
}

// startOneFirst makes each service of the group depend on the first service in the plan that mounts the same volume, so that only one of
// them creates it. This cannot add a cycle, because the plan lists every service after its dependencies.
func (p *Planner) startOneFirst(g Group) {
	first := map[string]string{} // maps each volume to the first service that mounts it
	for i := range p.Plan.Services {
		s := &p.Plan.Services[i]
		if !slices.Contains(g, s) || s.Job.Schedule != "" || s.Job.Replicas == 0 {
			continue
		}
		for _, volume := range s.Job.BindingVolumes(0) {
			if first[volume] == "" {
				first[volume] = s.Name
			} else if !slices.ContainsFunc(s.After, func(a compose.Condition) bool { return a.Service == first[volume] }) {
				s.After = append(s.After, compose.Condition{Service: first[volume], Condition: compose.Started})
			}
		}
	}
}
