package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// NodePredictor returns the node on which the cluster would place a task of job, or "" if no node would take it. It stores nothing.
type NodePredictor func(job api.Job) api.NodeID

// GroupsWithVolumes returns the groups that [Planner.Colocate] must place. A group qualifies if a volume ties it to one machine, and it
// either contains several services or has a reason to run on a particular node.
func (p *Planner) GroupsWithVolumes() []Group {
	return slices.DeleteFunc(p.groups(), p.mayRunAnywhere)
}

// mayRunAnywhere reports whether the cluster can place the group by itself. That is true for a group without volumes,
// and for a single service that has no reason to run on the project's host, or to avoid a node.
func (p *Planner) mayRunAnywhere(g Group) bool {
	if len(g.volumes()) == 0 {
		return true
	}
	if len(g) != 1 {
		return false
	}
	return !mountsHostPath(g[0]) && !p.disabledServiceNeedsHost(g) && !p.mayTakeNodeOfDependent(g)
}

// disabledServiceNeedsHost reports whether a currently disabled service would need one of the group's volumes to be on the
// project's host, p.Host.
func (p *Planner) disabledServiceNeedsHost(g Group) bool {
	if !p.HostHasPaths {
		return false
	}
	for _, volume := range g.volumes() {
		if slices.Contains(p.Plan.WantedHere, volume.Source) {
			return true
		}
	}
	return false
}

// Colocate makes services that share a volume start on the same machine. Each service gets the constraints of its whole
// group. The caller must create the returned volumes before any service starts. Colocate fails if the constraints conflict,
// or if a new bind mount and a volume of one group are on different machines.
func (p *Planner) Colocate(groups []Group, c Cluster, predictNode NodePredictor) ([]NewVolumes, error) {
	var toCreate []NewVolumes
	for _, group := range groups {
		currentVolumes := group.primaries(c.Volumes)
		split, err := p.checkSplit(group, currentVolumes, c.Nodes)
		if err != nil {
			return nil, err
		}
		if split {
			continue // the group's data is already on several machines
		}
		if len(group) == 1 && !p.disabledServiceNeedsHost(group) && !p.mayTakeNodeOfDependent(group) {
			continue // a single service may run anywhere
		}

		if err := p.mergeConstraints(group, currentVolumes, c.Nodes); err != nil {
			return nil, err
		}
		predictApart := p.avoidingGroup(group, toCreate, predictNode)
		if volumes, ok := p.placeVolumes(group, currentVolumes, c.Nodes, predictApart); ok {
			toCreate = append(toCreate, volumes)
		}
	}
	return toCreate, nil
}

// checkSplit reports whether the group's data is split across machines: a bind mount is on p.Host, but a volume is
// elsewhere. The tasks would follow the volume, and mount the path on the wrong machine. That is an error for a new bind
// mount, and otherwise a warning.
func (p *Planner) checkSplit(g Group, currentVolumes []api.VolumeCopy, nodes []api.Node) (bool, error) {
	if !slices.ContainsFunc(g, mountsHostPath) {
		return false, nil
	}
	remoteVolume, found := p.firstRemoteVolume(currentVolumes, nodes)
	if !found {
		return false, nil
	}

	for _, s := range p.inDeploy(g) {
		if !mountsHostPath(s) {
			continue
		}
		if err := p.reportSplit(s, remoteVolume); err != nil {
			return true, err
		}
	}
	return true, nil
}

// reportSplit explains that the service mounts a path on the project's host, but has a volume on another machine. That
// is an error if this deploy adds the mount, and otherwise a warning.
func (p *Planner) reportSplit(s *compose.Service, volume api.VolumeCopy) error {
	text := fmt.Sprintf("%s must run on node %s (%s), but its volume %s is on node %s",
		s.Name, p.Host.Name, s.Here(), volume.Name, volume.NodeName)
	hint := fmt.Sprintf("deploy from %s, or move the volume here (to find its job: orch volume ls; to move the job: orch move --help)",
		volume.NodeName)

	stored := p.Jobs[s.Job.Name]
	for _, mount := range s.Job.Volumes {
		if mount.OfNode() && !hasBindMount(stored, mount.Source) {
			return api.Errorf(api.Invalid, "%s cannot be deployed: %s", p.Plan.Project, text).WithHint("%s", hint)
		}
	}

	p.report().Warnf("%s. The service therefore mounts its directories from node %s. To change that, %s", text, volume.NodeName, hint)
	return nil
}

// hasBindMount reports whether the job mounts the given path of its node.
func hasBindMount(job api.Job, path string) bool {
	return slices.ContainsFunc(job.Volumes, func(mount api.Volume) bool { return mount.OfNode() && mount.Source == path })
}

// mergeConstraints keeps a group together by giving each service being deployed the constraints of the whole group.
// Conflicting constraints are an error, unless the group already has a volume.
func (p *Planner) mergeConstraints(g Group, currentVolumes []api.VolumeCopy, nodes []api.Node) error {
	merged := g.constraints()
	if g.hasConflictingConstraints(nodes) {
		if len(currentVolumes) > 0 {
			return nil // the existing volume determines the node
		}
		return api.Errorf(api.Invalid, "%s cannot be deployed: %s share a volume, and no node meets all their constraints: %s",
			p.Plan.Project, g, strings.Join(merged, ", ")).
			WithHint("change the constraints, or give each service its own volume")
	}

	hostPin := OnNode(p.Host.ID)
	for _, s := range p.inDeploy(g) {
		for _, constraint := range merged {
			if slices.Contains(s.Job.Constraints, constraint) {
				continue
			}
			addConstraint(&s.Job, constraint)
			if constraint == hostPin {
				p.reportInheritedConstraint(s, g)
			}
		}
	}
	return nil
}

// constraints returns the constraints of all services in the group, sorted and without duplicates.
func (g Group) constraints() []string {
	var all []string
	for _, s := range g {
		all = append(all, s.Job.Constraints...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// hasConflictingConstraints reports whether every service of the group fits some node, but no node fits them all.
func (g Group) hasConflictingConstraints(nodes []api.Node) bool {
	for _, s := range g {
		if !fitsSomeNode(s.Job.Constraints, nodes) {
			return false
		}
	}
	merged := g.constraints()
	return len(merged) > 0 && !fitsSomeNode(merged, nodes)
}

// fitsSomeNode reports whether any of the nodes meets all the constraints.
func fitsSomeNode(constraints []string, nodes []api.Node) bool {
	job := api.Job{Constraints: constraints}
	return slices.ContainsFunc(nodes, func(node api.Node) bool { return job.Misfit(node.Traits()) == "" })
}

// reportInheritedConstraint tells the user that a service must run on p.Host, because it shares a volume with a service that
// has a bind mount there. It also records the permissions that the service needs on that node.
func (p *Planner) reportInheritedConstraint(s *compose.Service, g Group) {
	i := slices.IndexFunc(g, mountsHostPath)
	if i < 0 {
		return
	}
	mounter := g[i]
	p.HostPermissions = append(p.HostPermissions, s.Job.Access().Needs()...)

	alreadyReported := slices.Contains(p.Jobs[s.Job.Name].Constraints, OnNode(p.Host.ID))
	if alreadyReported && !p.DryRun {
		return
	}
	p.report().Notef("%s runs only on %s: it shares a volume with %s, which %s",
		s.Name, p.Host.Name, mounter.Name, "mounts "+strings.Join(mounter.Mounts, ", "))
}
