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
	return slices.DeleteFunc(p.groups(), func(g Group) bool {
		return len(g.volumes()) == 0 || len(g) == 1 && g[0].Here() == "" && !p.isWantedHere(g)
	})
}

// isWantedHere reports whether a currently disabled service would need one of the group's volumes to be on the project's host, p.Self.
func (p *Planner) isWantedHere(g Group) bool {
	return p.Local && slices.ContainsFunc(g.volumes(), func(v api.Volume) bool { return slices.Contains(p.Plan.WantedHere, v.Source) })
}

// Colocate makes sure that the services of each group start on one machine. It gives each service the constraints of the whole
// group, and returns the volumes that the caller has to create before any service starts. It fails if the constraints exclude each
// other, or if a service needs a path of the local machine while a volume of its group is on another.
func (p *Planner) Colocate(groups []Group, c Cluster, auction Auction) ([]NewVolumes, error) {
	var all []NewVolumes
	for _, g := range groups {
		// Skip a group whose data is already split across machines, and a single service that may run anywhere.
		primaries := g.primaries(c.Volumes)
		if split, err := p.checkSplit(g, primaries, c.Nodes); err != nil {
			return nil, err
		} else if split || len(g) == 1 && !p.isWantedHere(g) {
			continue
		}
		if err := p.mergeConstraints(g, len(primaries) > 0, c.Nodes); err != nil {
			return nil, err
		}
		if volumes, ok := p.placeVolumes(g, primaries, c.Nodes, auction); ok {
			all = append(all, volumes)
		}
	}
	return all, nil
}

// checkSplit reports whether a service of the group mounts a path on the local machine while one of the group's existing volumes is on
// another machine. The task would follow the volume and mount the other machine's path instead.
//
// That is an error if this deploy adds such a mount. If the stored job already has all of these mounts, it is only a warning.
func (p *Planner) checkSplit(g Group, primaries []api.VolumeCopy, nodes []api.Node) (split bool, err error) {
	remoteIndex := p.firstElsewhere(primaries, nodes)
	for _, s := range g {
		if remoteIndex < 0 || s.Here() == "" {
			continue
		}

		v := primaries[remoteIndex]
		split = true
		if !p.Plan.Has(s.Job.Name) { // the service is not part of this deploy
			continue
		}

		text := fmt.Sprintf("%s must run on %s, because %s, but its volume %s is on %s",
			s.Name, p.Self.Name, s.Here(), v.Name, v.NodeName)
		hint := fmt.Sprintf("deploy from %s, or move the volume here (to find its job: orch volume ls; to move the job: orch move --help)",
			v.NodeName)

		// Fail only if the service mounts a host path that its stored job does not.
		stored := p.Jobs[s.Job.Name].Volumes
		if slices.ContainsFunc(s.Job.Volumes, func(m api.Volume) bool {
			return m.OfNode() && !slices.ContainsFunc(stored, func(o api.Volume) bool { return o.OfNode() && o.Source == m.Source })
		}) {
			return true, api.Errorf(api.Invalid, "%s cannot be deployed: %s", p.Plan.Project, text).WithHint("%s", hint)
		}
		p.report().Warnf("%s, so it uses the directories of %s. To change that, %s", text, v.NodeName, hint)
	}
	return split, nil
}

// mergeConstraints keeps a group together by giving each service being deployed the constraints of all services in the group.
//
// The constraints conflict if every service fits some node but no node fits them all. In that case nothing is changed, and an error is
// returned unless the group already has a volume (hasData).
func (p *Planner) mergeConstraints(g Group, hasData bool, nodes []api.Node) error {
	fitsSomeNode := func(constraints []string) bool {
		return slices.ContainsFunc(nodes, func(n api.Node) bool { return api.Job{Constraints: constraints}.Misfit(n.Traits()) == "" })
	}
	var merged []string
	eachFits := true
	for _, s := range g {
		merged, eachFits = append(merged, s.Job.Constraints...), eachFits && fitsSomeNode(s.Job.Constraints)
	}

	merged = slices.Compact(slices.Sorted(slices.Values(merged)))
	if eachFits && len(merged) > 0 && !fitsSomeNode(merged) {
		if hasData {
			return nil
		}
		return api.Errorf(api.Invalid, "%s cannot be deployed: %s share a volume, and no node meets all their constraints: %s",
			p.Plan.Project, g, strings.Join(merged, ", ")).
			WithHint("change the constraints, or give each service its own volume")
	}

	hostPin := OnNode(p.Self.ID)
	for _, s := range g {
		for _, constraint := range merged {
			if !p.Plan.Has(s.Job.Name) || slices.Contains(s.Job.Constraints, constraint) {
				continue
			}
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), constraint)

			// If the service is now pinned to the project's host because of another service's bind mount, explain why.
			if i := slices.IndexFunc(g, func(o *compose.Service) bool { return o.Here() != "" }); constraint == hostPin && i >= 0 {
				p.Needs = append(p.Needs, s.Job.Access().Needs()...)
				if !p.DryRun && slices.Contains(p.Jobs[s.Job.Name].Constraints, hostPin) { // already reported by an earlier deploy
					continue
				}
				p.report().Notef("%s runs only on %s: it shares a volume with %s, which %s",
					s.Name, p.Self.Name, g[i].Name, "mounts "+strings.Join(g[i].Mounts, ", "))
			}
		}
	}
	return nil
}
