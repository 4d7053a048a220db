package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// An Auction returns the node on which the cluster would place a task of job, or "" if no node would take it. It stores nothing.
type Auction func(job api.Job) api.NodeID

// GroupsWithVolumes returns the groups that [Planner.Colocate] must place. A group qualifies if a volume ties it to one machine, and it
// either contains several services or has a reason to run on the local machine.
func (p *Planner) GroupsWithVolumes() []Group {
	return slices.DeleteFunc(p.groups(), p.mayRunAnywhere)
}

// mayRunAnywhere reports whether the cluster can place the group by itself. That is true for a group without volumes,
// and for a single service that has no reason to run on the project's host.
func (p *Planner) mayRunAnywhere(g Group) bool {
	if len(g.volumes()) == 0 {
		return true
	}
	if len(g) != 1 {
		return false
	}
	return !mountsHostPath(g[0]) && !p.isWantedHere(g)
}

// isWantedHere reports whether a currently disabled service would need one of the group's volumes to be on the project's host, p.Self.
func (p *Planner) isWantedHere(g Group) bool {
	if !p.Local {
		return false
	}
	for _, volume := range g.volumes() {
		if slices.Contains(p.Plan.WantedHere, volume.Source) {
			return true
		}
	}
	return false
}

// Colocate makes sure that the services of each group start on one machine. It gives each service the constraints of the whole
// group, and returns the volumes that the caller has to create before any service starts. It fails if the constraints exclude each
// other, or if a service needs a path of the local machine while a volume of its group is on another.
func (p *Planner) Colocate(groups []Group, c Cluster, auction Auction) ([]NewVolumes, error) {
	var toCreate []NewVolumes
	for _, group := range groups {
		primaries := group.primaries(c.Volumes)
		split, err := p.checkSplit(group, primaries, c.Nodes)
		if err != nil {
			return nil, err
		}
		if split {
			continue // the group's data is already on several machines
		}
		if len(group) == 1 && !p.isWantedHere(group) {
			continue // a single service may run anywhere
		}

		if err := p.mergeConstraints(group, primaries, c.Nodes); err != nil {
			return nil, err
		}
		if volumes, ok := p.placeVolumes(group, primaries, c.Nodes, auction); ok {
			toCreate = append(toCreate, volumes)
		}
	}
	return toCreate, nil
}

// checkSplit reports whether the group mounts a path on the project's host while one of its volumes is on another
// machine. The tasks would follow the volume and mount the other machine's path instead.
func (p *Planner) checkSplit(g Group, primaries []api.VolumeCopy, nodes []api.Node) (bool, error) {
	if !slices.ContainsFunc(g, mountsHostPath) {
		return false, nil
	}
	remoteVolume, found := p.firstElsewhere(primaries, nodes)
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
	text := fmt.Sprintf("%s must run on %s, because %s, but its volume %s is on %s",
		s.Name, p.Host.Name, s.Here(), volume.Name, volume.NodeName)
	hint := fmt.Sprintf("deploy from %s, or move the volume here (to find its job: orch volume ls; to move the job: orch move --help)",
		volume.NodeName)

	stored := p.Jobs[s.Job.Name]
	for _, mount := range s.Job.Volumes {
		if mount.OfNode() && !hasBindMount(stored, mount.Source) {
			return api.Errorf(api.Invalid, "%s cannot be deployed: %s", p.Plan.Project, text).WithHint("%s", hint)
		}
	}

	p.report().Warnf("%s, so it uses the directories of %s. To change that, %s", text, volume.NodeName, hint)
	return nil
}

// hasBindMount reports whether the job mounts the given path of its node.
func hasBindMount(job api.Job, path string) bool {
	return slices.ContainsFunc(job.Volumes, func(mount api.Volume) bool { return mount.OfNode() && mount.Source == path })
}

// mergeConstraints keeps a group together by giving each service being deployed the constraints of the whole group.
// Conflicting constraints are an error, unless the group already has a volume.
func (p *Planner) mergeConstraints(g Group, primaries []api.VolumeCopy, nodes []api.Node) error {
	merged := g.constraints()
	if g.hasConflictingConstraints(nodes) {
		if len(primaries) > 0 {
			return nil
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
				p.noteInheritedPin(s, g)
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

// noteInheritedPin explains that a service is pinned to the project's host because of a bind mount in its group. It also
// records the permissions that the service needs there.
func (p *Planner) noteInheritedPin(s *compose.Service, g Group) {
	i := slices.IndexFunc(g, mountsHostPath)
	if i < 0 {
		return
	}
	mounter := g[i]
	p.Needs = append(p.Needs, s.Job.Access().Needs()...)

	alreadyReported := slices.Contains(p.Jobs[s.Job.Name].Constraints, OnNode(p.Host.ID))
	if alreadyReported && !p.DryRun {
		return
	}
	p.report().Notef("%s runs only on %s: it shares a volume with %s, which %s",
		s.Name, p.Host.Name, mounter.Name, "mounts "+strings.Join(mounter.Mounts, ", "))
}
