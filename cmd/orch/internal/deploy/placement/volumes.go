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

// placeVolumes chooses the node for the volumes of g that do not exist yet: the node of have, the existing ones, or else a node
// that can run all services of g. Ok is false if nothing has to be created in advance, because a constraint or an existing volume
// of all services decides already, or because this is a dry run.
func (p *Planner) placeVolumes(g Group, have []api.VolumeCopy, nodes []api.Node, auction Auction) (to NewVolumes, ok bool) {
	to.group = g
	exists := map[string]bool{}
	for _, v := range have {
		to.Node, exists[v.Name] = cmp.Or(to.Node, v.Node), true
	}

	for _, s := range g {
		for _, v := range s.Adopts {
			to.Node = cmp.Or(to.Node, p.Self.ID)
			exists[v.Source] = true
		}
	}

	all := g.volumes()
	isNew := func(v api.Volume) bool { return !exists[v.For(0).Source] }
	ofOneTask := func(v api.Volume) bool { return v.For(0).Source != v.Source }
	to.Volumes = slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return !isNew(v) || !slices.ContainsFunc(g, func(s *compose.Service) bool {
			return p.Plan.Has(s.Job.Name) && binds(s, v.For(0).Source)
		})
	})
	if len(to.Volumes) == 0 || NodeOf(g[0].Job.Constraints) != "" {
		return NewVolumes{}, false
	}

	// One volume that all services mount is enough: they follow it, and create their other volumes beside it.
	common := slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return slices.ContainsFunc(g, func(s *compose.Service) bool { return !binds(s, v.For(0).Source) })
	})
	decided := slices.ContainsFunc(common, func(v api.Volume) bool { return !isNew(v) })
	if len(common) > 0 && to.Node == "" {
		to.Volumes, to.byAll = common[:1], true
	}

	if slices.ContainsFunc(to.Volumes, ofOneTask) {
		to.Node = "" // each task has a volume of its own, on any node
	} else if to.Node == "" {
		to.Node = p.chooseNode(g, nodes, auction)
	}

	if p.DryRun && to.Node != "" {
		g.constrain(to.Node, func(s *compose.Service) bool { _, runs := p.Jobs[s.Job.Name]; return !runs })
	}
	return to, !p.DryRun && !decided
}

// chooseNode returns the node that would win one task with the reservations, volumes and ports of all services of g together,
// or "" if no node would take it. It prefers p.Self if a disabled service would need the volumes there.
func (p *Planner) chooseNode(g Group, nodes []api.Node, auction Auction) api.NodeID {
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

	for k, v := range g.volumes() { // a node whose engine has one of the volumes from docker compose wins the auction
		if !binds(g[i], v.For(0).Source) {
			v.Target = fmt.Sprintf("/orch-volume-%d", k)
			job.Volumes = append(slices.Clip(job.Volumes), v)
		}
	}

	if p.isWantedHere(g) {
		here := job
		here.Constraints = append(slices.Clip(job.Constraints), OnNode(p.Self.ID))
		if node := auction(here); node != "" {
			return node
		}
	}
	return auction(job)
}

// NotCreated keeps the services that mount v on one machine although the caller could not create v in advance. If all of them
// mount one volume, or if v has no node, one service starts first and creates the volume. Otherwise constraints hold them on
// v.Node until the next deploy.
func (p *Planner) NotCreated(v NewVolumes) {
	if v.byAll || v.Node == "" {
		p.startOneFirst(v.group)
		return
	}
	v.group.constrain(v.Node, func(*compose.Service) bool { return true })
}

// startOneFirst makes each service of g depend on the first service of the plan that mounts the same volume. That adds no cycle,
// since the plan lists each service after those that it depends on.
func (p *Planner) startOneFirst(g Group) {
	first := map[string]string{} // the name of a service, by volume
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
