package placement

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// MonitoringGroups returns the groups that [Planner.PlaceMonitoring] must place. These contain a service that mounts the Docker socket,
// /proc, /sys or /. A group is omitted if the placement of any of its services is already decided.
func (p *Planner) MonitoringGroups() []Group {
	return slices.DeleteFunc(p.groups(), func(g Group) bool { return g.monitor() == nil || slices.ContainsFunc(g, isPlaced) })
}

// PlaceMonitoring places groups that contain a monitoring service, such as Portainer or node-exporter, on the project's host (p.Self). Such
// a service monitors whichever machine it runs on, and the user expects that to be the machine they deploy from.
//
// A group is not moved if it is already running or has volumes on another machine. If the host cannot run the group, the cluster chooses a
// node.
func (p *Planner) PlaceMonitoring(groups []Group, c Cluster) {
	for _, g := range groups {
		p.placeMonitoring(g, g.primaries(c.Volumes), c.Nodes)
	}
}

// monitor returns the group's first service that mounts the Docker socket, /proc or a similar path, or nil if there is none.
func (g Group) monitor() *compose.Service {
	if i := slices.IndexFunc(g, func(s *compose.Service) bool { return len(s.Watches) > 0 }); i >= 0 {
		return g[i]
	}
	return nil
}

// isPlaced reports whether the service's placement is already decided: it has constraints in the Compose file, the deploy has pinned it to
// a node, or it has more replicas than one node can run.
func isPlaced(s *compose.Service) bool {
	maxPerNode := s.Job.MaxPerNode
	if slices.ContainsFunc(s.Job.HostPorts(), func(p api.Port) bool { return p.Published != 0 }) {
		maxPerNode = 1 // only one task per node can bind a fixed host port
	}
	return len(s.Constraints) > 0 || NodeOf(s.Job.Constraints) != "" || maxPerNode > 0 && s.Job.Replicas > maxPerNode
}

// placeMonitoring chooses the node for one group that contains a monitoring service. An existing placement or volume takes precedence.
// Otherwise the group goes to the project's host (p.Self), if that node can run it. The primaries are the group's existing volumes.
func (p *Planner) placeMonitoring(g Group, primaries []api.VolumeCopy, nodes []api.Node) {
	everyService := func(*compose.Service) bool { return true }

	// Do not move a group that is already deployed.
	for _, s := range g {
		old, deployed := p.Jobs[s.Job.Name]
		pinnedNode := NodeOf(old.Constraints)
		if deployed && len(s.Watches) == 0 && len(primaries) == 0 && pinnedNode == "" {
			return // the service shares only the monitor's network namespace, and may be running on another machine
		}

		if !slices.ContainsFunc(old.Volumes, func(v api.Volume) bool { return compose.ShowsMachine(v.Source) }) {
			continue // the service is new, or was not monitoring a machine before
		}
		if pinnedNode == "" { // deployed without a pin, so leave it unpinned
			return
		}

		if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.ID == pinnedNode }) { // the node is still a member
			g.constrain(pinnedNode, everyService)
			return
		}
	}

	monitor := g.monitor()
	mounts := strings.Join(monitor.Watches, ", ")
	if i := p.firstElsewhere(primaries, nodes); i >= 0 {
		p.report().Notef("%s mounts %s of %s, because the volume %s is there",
			monitor.Name, mounts, primaries[i].NodeName, primaries[i].Name)
		return
	}

	var needs []string
	for _, s := range g {
		if s.Job.Misfit(p.Self.Traits()) != "" {
			return // the service needs another platform, or GPUs
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}

	// Leave the choice to the cluster if the node has no Docker, or is remote and lacks a required permission.
	if !slices.Contains(p.Self.Drivers, "docker") || !p.Local && api.Lacks(needs, p.Self.Allow) != "" {
		return
	}

	p.Needs = append(p.Needs, needs...)

	// A constraint would prevent volumes with copies from failing over, so choose only where the group starts.
	if len(g.volumes()) > 0 && slices.ContainsFunc(g, func(s *compose.Service) bool { return s.Job.Copies > 0 }) {
		p.startOnSelf(g, primaries)
		p.report().Notef("%s starts on %s: it mounts %s", monitor.Name, p.Self.Name, mounts)
		return
	}

	g.constrain(p.Self.ID, everyService)
	p.report().Notef("%s runs only on %s: it mounts %s. To override, set a placement constraint or mode: global",
		monitor.Name, p.Self.Name, mounts)
	for _, s := range g {
		if s != monitor && p.Plan.Has(s.Job.Name) {
			p.report().Notef("%s runs only on %s: it shares a volume or network with %s", s.Name, p.Self.Name, monitor.Name)
		}
	}
}

// startOnSelf makes the group start on the project's host (p.Self) by marking its new volumes for creation there. It is used for volumes
// with copies, because a constraint would prevent their failover. The primaries are the group's existing volumes.
func (p *Planner) startOnSelf(g Group, primaries []api.VolumeCopy) {
	for _, s := range g {
		for _, v := range (Group{s}).volumes() {
			// Skip existing volumes, and per-task volumes, whose names depend on the slot.
			if !slices.ContainsFunc(primaries, func(c api.VolumeCopy) bool { return c.Name == v.Source }) && v.For(0).Source == v.Source {
				s.Adopts = append(s.Adopts, v)
			}
		}
	}

	// A dry run creates no volumes, so use a constraint to show the same placement.
	if p.DryRun {
		g.constrain(p.Self.ID, func(s *compose.Service) bool { return len(s.Adopts) > 0 })
	}
}
