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

// PlaceMonitoring places groups that contain a monitoring service, such as Portainer or node-exporter, on the project's host (p.Host). Such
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
	if len(s.Constraints) > 0 || NodeOf(s.Job.Constraints) != "" {
		return true
	}
	limit := maxTasksPerNode(s.Job)
	return limit > 0 && max(s.Job.Replicas, s.Job.Autoscale.Max) > limit
}

// maxTasksPerNode returns how many tasks of the job one node can run, or 0 if there is no limit.
func maxTasksPerNode(job api.Job) int {
	for _, port := range job.HostPorts() {
		if port.Published != 0 {
			return 1 // only one task per node can bind a fixed host port
		}
	}
	return job.MaxPerNode
}

// placeMonitoring chooses the node for a monitoring service, such as node-exporter, and the services that must run beside
// it. A group that is already deployed, or has a volume on another machine, stays there. Otherwise it goes to the node that
// the user deploys on (p.Host), if that node can run it.
func (p *Planner) placeMonitoring(g Group, currentVolumes []api.VolumeCopy, nodes []api.Node) {
	if pinnedNode, keep := p.existingPlacement(g, currentVolumes, nodes); keep {
		if pinnedNode != "" {
			g.pinAll(pinnedNode)
		}
		return
	}

	if volume, found := p.firstRemoteVolume(currentVolumes, nodes); found {
		monitor := g.monitor()
		p.report().Notef("%s mounts %s from node %s, because volume %s is on that node",
			monitor.Name, strings.Join(monitor.Watches, ", "), volume.NodeName, volume.Name)
		return
	}

	if p.hostCanRun(g) {
		p.placeOnHost(g, currentVolumes)
	}
}

// existingPlacement reports whether a group with a monitoring service, such as node-exporter, is already deployed and must
// stay where it is. If so, node is the node that its constraints name, or "" if they name none.
func (p *Planner) existingPlacement(g Group, currentVolumes []api.VolumeCopy, nodes []api.Node) (node api.NodeID, keep bool) {
	for _, s := range g {
		old, deployed := p.Jobs[s.Job.Name]
		if !deployed {
			continue
		}

		pinnedNode := NodeOf(old.Constraints)
		// Watches lists the mounts, such as /proc, that make a service a monitor.
		sharesOnlyNetwork := len(s.Watches) == 0 && len(currentVolumes) == 0
		if sharesOnlyNetwork && pinnedNode == "" {
			return "", true // the service may be running on another machine
		}

		if !monitorsMachine(old) {
			continue
		}

		// A deployed monitor stays where it is, unless its node has left the cluster.
		if pinnedNode == "" || isMember(pinnedNode, nodes) {
			return pinnedNode, true
		}
	}
	return "", false
}

// monitorsMachine reports whether the job mounts the Docker socket, /proc or a similar path.
func monitorsMachine(job api.Job) bool {
	return slices.ContainsFunc(job.Volumes, func(mount api.Volume) bool { return compose.ShowsMachine(mount.Source) })
}

// isMember reports whether one of the nodes has the given ID.
func isMember(id api.NodeID, nodes []api.Node) bool {
	return slices.ContainsFunc(nodes, func(node api.Node) bool { return node.ID == id })
}

// hostCanRun reports whether the node that the user deploys on (p.Host) can run all services of the group.
func (p *Planner) hostCanRun(g Group) bool {
	for _, s := range g {
		if s.Job.Misfit(p.Host.Traits()) != "" {
			return false // the service needs another platform, or GPUs
		}
	}
	if !slices.Contains(p.Host.Drivers, "docker") {
		return false
	}

	// On a local host, the deploy later asks the user to grant any missing permission.
	permitted := api.Lacks(g.permissions(), p.Host.Allow) == ""
	return p.HostHasPaths || permitted
}

// permissions returns what a node has to allow (orch start --allow) to run the group.
func (g Group) permissions() []string {
	var needs []string
	for _, s := range g {
		needs = append(needs, s.Job.Access().Needs()...)
	}
	return needs
}

// placeOnHost places a monitoring service and the rest of its group on the node that the user deploys on (p.Host), and tells
// the user.
func (p *Planner) placeOnHost(g Group, currentVolumes []api.VolumeCopy) {
	p.HostPermissions = append(p.HostPermissions, g.permissions()...)
	monitor := g.monitor()
	mounts := strings.Join(monitor.Watches, ", ")

	// A constraint would prevent replicated volumes from failing over, so choose only where the group starts.
	hasCopies := slices.ContainsFunc(g, func(s *compose.Service) bool { return s.Job.Copies > 0 })
	if hasCopies && len(g.volumes()) > 0 {
		p.startOnHost(g, currentVolumes)
		p.report().Notef("%s starts on %s: it mounts %s", monitor.Name, p.Host.Name, mounts)
		return
	}

	g.pinAll(p.Host.ID)
	p.report().Notef("%s runs only on %s: it mounts %s. To override, set a placement constraint or mode: global",
		monitor.Name, p.Host.Name, mounts)
	for _, s := range p.inDeploy(g) {
		if s != monitor {
			p.report().Notef("%s runs only on %s: it shares a volume or network with %s", s.Name, p.Host.Name, monitor.Name)
		}
	}
}

// startOnHost makes the group start on p.Host without constraining it to that node. It adds the group's new volumes to
// Adopts, which has the deploy create them there. The tasks then follow their volumes.
func (p *Planner) startOnHost(g Group, currentVolumes []api.VolumeCopy) {
	exists := map[string]bool{}
	for _, primary := range currentVolumes {
		exists[primary.Name] = true
	}

	for _, service := range g {
		serviceVolumes := Group{service}.volumes()
		for _, volume := range serviceVolumes {
			if exists[volume.Source] || isPerTask(volume) {
				continue
			}
			service.Adopts = append(service.Adopts, volume)
		}

		// A dry run creates no volumes, so use a constraint to show the same placement.
		if p.DryRun && len(service.Adopts) > 0 {
			pin(service, p.Host.ID)
		}
	}
}
