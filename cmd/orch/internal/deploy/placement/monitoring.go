package placement

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// MonitoringGroups returns the groups for [Planner.PlaceMonitoring]: those with a service that mounts the Docker socket, /proc,
// /sys or /, unless the place of one of their services is decided already.
func (p *Planner) MonitoringGroups() []Group {
	return slices.DeleteFunc(p.groups(), func(g Group) bool { return g.monitor() == nil || slices.ContainsFunc(g, isPlaced) })
}

// PlaceMonitoring places groups with a monitoring service, such as Portainer or node-exporter, on p.Self. Such a service could
// start on any machine and would show that one, while the user means the machine on which orch deploy runs. A group stays where
// it is if it runs already or has volumes on another machine, and is left to the cluster if p.Self cannot run it.
func (p *Planner) PlaceMonitoring(groups []Group, c Cluster) {
	for _, g := range groups {
		p.placeMonitoring(g, g.primaries(c.Volumes), c.Nodes)
	}
}

// monitor returns the first service of g that mounts the Docker socket, /proc or the like, or nil if there is none.
func (g Group) monitor() *compose.Service {
	if i := slices.IndexFunc(g, func(s *compose.Service) bool { return len(s.Watches) > 0 }); i >= 0 {
		return g[i]
	}
	return nil
}

// isPlaced reports whether the Compose file or orch deploy has constrained where s runs, or whether its tasks need several machines.
func isPlaced(s *compose.Service) bool {
	most := s.Job.MaxPerNode
	if slices.ContainsFunc(s.Job.HostPorts(), func(p api.Port) bool { return p.Published != 0 }) {
		most = 1
	}
	return len(s.Constraints) > 0 || NodeOf(s.Job.Constraints) != "" || most > 0 && s.Job.Replicas > most
}

// placeMonitoring chooses the node for one group with a monitoring service. Have lists the volumes of g that exist already.
func (p *Planner) placeMonitoring(g Group, have []api.VolumeCopy, nodes []api.Node) {
	all := func(*compose.Service) bool { return true }
	for _, s := range g {
		old, runs := p.Jobs[s.Job.Name]
		was := NodeOf(old.Constraints)
		if runs && len(s.Watches) == 0 && len(have) == 0 && was == "" {
			return // s shares only a network namespace with the monitoring service, and may be running on another machine
		}

		if !slices.ContainsFunc(old.Volumes, func(v api.Volume) bool { return compose.ShowsMachine(v.Source) }) {
			continue // s is new, or did not monitor a machine so far
		}
		if was == "" {
			return
		}

		if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.ID == was }) { // else that node has left the cluster
			g.constrain(was, all)
			return
		}
	}

	m := g.monitor()
	why := strings.Join(m.Watches, ", ")
	if at := p.firstElsewhere(have, nodes); at >= 0 {
		p.report().Notef("%s mounts %s of %s, because the volume %s is there", m.Name, why, have[at].NodeName, have[at].Name)
		return
	}

	var needs []string
	for _, s := range g {
		if s.Job.Misfit(p.Self.Traits()) != "" {
			return // s needs another platform, or GPUs
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}

	if !slices.Contains(p.Self.Drivers, "docker") || !p.Local && api.Lacks(needs, p.Self.Allow) != "" {
		return
	}

	p.Needs = append(p.Needs, needs...)
	if len(g.volumes()) > 0 && slices.ContainsFunc(g, func(s *compose.Service) bool { return s.Job.Copies > 0 }) {
		p.startOnSelf(g, have)
		p.report().Notef("%s starts on %s: it mounts %s", m.Name, p.Self.Name, why)
		return
	}

	g.constrain(p.Self.ID, all)
	p.report().Notef("%s runs only on %s: it mounts %s. To override, set a placement constraint or mode: global", m.Name, p.Self.Name, why)
	for _, s := range g {
		if s != m && p.Plan.Has(s.Job.Name) {
			p.report().Notef("%s runs only on %s: it shares a volume or network with %s", s.Name, p.Self.Name, m.Name)
		}
	}
}

// startOnSelf makes g start on p.Self by having its new volumes created there. It is for volumes with replicas, whose failover a
// constraint would prevent. Have lists the volumes of g that exist already.
func (p *Planner) startOnSelf(g Group, have []api.VolumeCopy) {
	for _, s := range g {
		for _, v := range (Group{s}).volumes() {
			if !slices.ContainsFunc(have, func(c api.VolumeCopy) bool { return c.Name == v.Source }) && v.For(0).Source == v.Source {
				s.Adopts = append(s.Adopts, v)
			}
		}
	}
	if p.DryRun {
		g.constrain(p.Self.ID, func(s *compose.Service) bool { return len(s.Adopts) > 0 })
	}
}
