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

	group        Group
	mountedByAll bool // Volumes is a single volume, which all services of the group mount
}

// placeVolumes chooses the node for the group's missing volumes. Creating them there before any service starts makes all
// services start on that node, because tasks follow their volumes. It returns false if no volume needs to be created in
// advance.
func (p *Planner) placeVolumes(g Group, currentVolumes []api.VolumeCopy, nodes []api.Node, predictNode NodePredictor) (NewVolumes, bool) {
	existing, existingNode := p.existingVolumes(g, currentVolumes)
	missing := p.missingVolumes(g, existing)
	if len(missing) == 0 {
		return NewVolumes{}, false
	}
	if NodeOf(g[0].Job.Constraints) != "" {
		return NewVolumes{}, false // a constraint already determines the node
	}

	// One volume that all services mount is enough: they follow it, and create their other volumes beside it.
	result := NewVolumes{group: g, Volumes: missing}
	common := g.commonVolumes()
	if len(common) > 0 && existingNode == "" {
		result.Volumes = common[:1]
		result.mountedByAll = true
	}
	result.Node = p.nodeForVolumes(result, existingNode, nodes, predictNode)

	// A dry run creates no volumes, so pin the new services to show the same placement.
	if p.DryRun {
		p.pinNewServices(g, result.Node)
		return result, false
	}

	for _, volume := range common {
		if existing[volumeName(volume)] {
			return result, false // all services follow this volume
		}
	}
	return result, true
}

// existingVolumes returns the names of the group's existing volumes, and the node of the first one, or "".
func (p *Planner) existingVolumes(g Group, currentVolumes []api.VolumeCopy) (map[string]bool, api.NodeID) {
	names := map[string]bool{}
	var node api.NodeID
	for _, primary := range currentVolumes {
		names[primary.Name] = true
		if node == "" {
			node = primary.Node
		}
	}

	// Volumes that the cluster is about to adopt count as existing on the project's host.
	for _, s := range g {
		for _, volume := range s.Adopts {
			names[volume.Source] = true
			if node == "" {
				node = p.Host.ID
			}
		}
	}
	return names, node
}

// missingVolumes returns the group's volumes that do not exist yet, and that a service of this deploy needs.
func (p *Planner) missingVolumes(g Group, existing map[string]bool) []api.Volume {
	deploying := p.inDeploy(g)

	var missing []api.Volume
	for _, volume := range g.volumes() {
		name := volumeName(volume)
		if !existing[name] && deploying.anyTiedTo(name) {
			missing = append(missing, volume)
		}
	}
	return missing
}

// commonVolumes returns the volumes that tie every service of the group to their machine.
func (g Group) commonVolumes() []api.Volume {
	var common []api.Volume
	for _, volume := range g.volumes() {
		if g.allTiedTo(volumeName(volume)) {
			common = append(common, volume)
		}
	}
	return common
}

// nodeForVolumes returns the node on which to create the volumes, or "" if there is none. It prefers the node that has
// the group's existing volumes.
func (p *Planner) nodeForVolumes(volumes NewVolumes, existingNode api.NodeID, nodes []api.Node, predictNode NodePredictor) api.NodeID {
	if slices.ContainsFunc(volumes.Volumes, isPerTask) {
		return "" // each task has a volume of its own, on any node
	}
	if existingNode != "" {
		return existingNode
	}
	return p.chooseNode(volumes.group, nodes, predictNode)
}

// pinNewServices pins the group's services that are not deployed yet to the node, if a node was chosen.
func (p *Planner) pinNewServices(g Group, node api.NodeID) {
	if node == "" {
		return
	}
	for _, s := range g {
		if _, deployed := p.Jobs[s.Job.Name]; !deployed {
			pin(s, node)
		}
	}
}

// chooseNode returns a node that can run all services of the group, or "" if there is none. It combines the services into a
// single task, and asks where the cluster would place that task.
func (p *Planner) chooseNode(g Group, nodes []api.Node, predictNode NodePredictor) api.NodeID {
	base := p.inDeploy(g).firstWithOwnNetwork()
	if base == nil {
		return ""
	}

	job := g.combinedJob(base)
	for _, node := range nodes {
		if !g.canRunOn(node) {
			addConstraint(&job, notOnNode(node.ID))
		}
	}

	// Prefer the project's host if a disabled service would need the volumes there.
	if p.disabledServiceNeedsHost(g) {
		pinned := job
		addConstraint(&pinned, OnNode(p.Host.ID))
		if node := predictNode(pinned); node != "" {
			return node
		}
	}
	return predictNode(job)
}

// firstWithOwnNetwork returns the first service that has its own network namespace, or nil if there is none.
func (g Group) firstWithOwnNetwork() *compose.Service {
	for _, s := range g {
		if s.Job.NetworkOf() == "" {
			return s
		}
	}
	return nil
}

// canRunOn reports whether the node grants the permissions and supports the container options of all services.
func (g Group) canRunOn(node api.Node) bool {
	for _, s := range g {
		if missing := api.Lacks(s.Job.Access().Needs(), node.Allow); missing != "" {
			return false
		}

		optionsOnly := api.Job{ContainerOptions: s.Job.ContainerOptions}
		if mismatch := optionsOnly.UnmetRequirement(node.Traits()); mismatch != "" {
			return false
		}
	}
	return true
}

// combinedJob returns a one-task job that stands for the whole group in a dry run. It is the base service's job with the
// reservations, ports and volumes of all services.
func (g Group) combinedJob(base *compose.Service) api.Job {
	job := base.Job
	job.Replicas = 1
	job.Autoscale = api.Autoscale{}
	job.Schedule = ""
	job.TimeZone = ""
	job.Ports = nil
	job.Resources = api.Resources{}
	job.Limits = api.Resources{}

	for _, s := range g {
		job.Resources = job.Resources.Add(s.Job.Resources)
		job.Apart = cmp.Or(job.Apart, s.Job.Apart)
		if job.NetworkMode == "" {
			job.Ports = append(job.Ports, s.Job.HostPorts()...)
		}
	}

	// Mount all of the group's volumes, so that a node that already has one from docker compose is preferred.
	for i, volume := range g.volumes() {
		if !isTiedTo(base, volumeName(volume)) {
			volume.Target = fmt.Sprintf("/orch-volume-%d", i)
			job.Volumes = append(slices.Clip(job.Volumes), volume)
		}
	}
	return job
}

// ColocateWithoutVolumes is the fallback for when the caller could not create a group's volumes in advance. It keeps the
// services on one machine by other means. If they all mount one volume, or if no node was chosen, one service starts first
// and creates the volume. Otherwise the services are pinned to the chosen node until the next deploy.
func (p *Planner) ColocateWithoutVolumes(volumes NewVolumes) {
	if volumes.mountedByAll || volumes.Node == "" {
		p.startOneFirst(volumes.group)
		return
	}
	volumes.group.pinAll(volumes.Node)
}

// startOneFirst prevents services from creating the same volume on different nodes. The first service that mounts a volume
// creates it, and the others wait for that service. The exception is a service that [Planner.KeepApart] has put first.
func (p *Planner) startOneFirst(g Group) {
	creators := map[string]*compose.Service{} // maps each volume to the first service that mounts it
	for i := range p.Plan.Services {
		s := &p.Plan.Services[i]
		if !slices.Contains(g, s) {
			continue
		}
		if s.Job.Schedule != "" || s.Job.Replicas == 0 {
			continue // the service starts no task now
		}

		for _, volume := range s.Job.BindingVolumes(firstSlot) {
			if creator := creators[volume]; creator == nil {
				creators[volume] = s
			} else if !p.dependsOn(creator, s.Name) {
				startAfter(s, creator.Name)
			}
		}
	}
}

// startAfter makes the service wait until the dependency has started, unless it already depends on it.
func startAfter(s *compose.Service, dependency string) {
	for _, after := range s.After {
		if after.Service == dependency {
			return
		}
	}
	s.After = append(s.After, compose.Condition{Service: dependency, Condition: compose.Started})
}
