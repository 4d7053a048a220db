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

// GroupsWithVolumes returns the groups for [Planner.Colocate]: those with a volume that ties them to a machine, and with several
// services or a reason to be on the local machine.
func (p *Planner) GroupsWithVolumes() []Group {
	return slices.DeleteFunc(p.groups(), func(g Group) bool {
		return len(g.volumes()) == 0 || len(g) == 1 && g[0].Here() == "" && !p.isWantedHere(g)
	})
}

// isWantedHere reports whether a disabled service would need a volume of g on p.Self.
func (p *Planner) isWantedHere(g Group) bool {
	return p.Local && slices.ContainsFunc(g.volumes(), func(v api.Volume) bool { return slices.Contains(p.Plan.WantedHere, v.Source) })
}

// Colocate makes sure that the services of each group start on one machine. It gives each service the constraints of the whole
// group, and returns the volumes that the caller has to create before any service starts. It fails if the constraints exclude each
// other, or if a service needs a path of the local machine while a volume of its group is on another.
func (p *Planner) Colocate(groups []Group, c Cluster, auction Auction) ([]NewVolumes, error) {
	var all []NewVolumes
	for _, g := range groups {
		have := g.primaries(c.Volumes)
		if split, err := p.checkSplit(g, have, c.Nodes); err != nil {
			return nil, err
		} else if split || len(g) == 1 && !p.isWantedHere(g) {
			continue
		}
		if err := p.mergeConstraints(g, len(have) > 0, c.Nodes); err != nil {
			return nil, err
		}
		if create, ok := p.placeVolumes(g, have, c.Nodes, auction); ok {
			all = append(all, create)
		}
	}
	return all, nil
}

// checkSplit reports whether a service of g mounts a path of the local machine while one of have, the existing volumes of g, is on
// another machine. The task would follow the volume and mount that machine's path instead. That is an error if the service gains
// such a mount, and only a warning if its stored job has them all.
func (p *Planner) checkSplit(g Group, have []api.VolumeCopy, nodes []api.Node) (split bool, err error) {
	at := p.firstElsewhere(have, nodes)
	for _, s := range g {
		if at < 0 || s.Here() == "" {
			continue
		}

		v := have[at]
		split = true
		if !p.Plan.Has(s.Job.Name) {
			continue
		}

		text := fmt.Sprintf("%s must run on %s, because %s, but its volume %s is on %s",
			s.Name, p.Self.Name, s.Here(), v.Name, v.NodeName)
		hint := fmt.Sprintf("deploy from %s, or move the volume here (to find its job: orch volume ls; to move the job: orch move --help)",
			v.NodeName)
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

// mergeConstraints gives each deployed service of g the constraints of all services of g. If each service fits some node but no
// node fits all, it changes nothing, and fails unless hasData says that a volume of g exists already.
func (p *Planner) mergeConstraints(g Group, hasData bool, nodes []api.Node) error {
	fits := func(constraints []string) bool {
		return slices.ContainsFunc(nodes, func(n api.Node) bool { return api.Job{Constraints: constraints}.Misfit(n.Traits()) == "" })
	}
	var all []string
	each := true
	for _, s := range g {
		all, each = append(all, s.Job.Constraints...), each && fits(s.Job.Constraints)
	}

	all = slices.Compact(slices.Sorted(slices.Values(all)))
	if each && len(all) > 0 && !fits(all) {
		if hasData {
			return nil
		}
		return api.Errorf(api.Invalid, "%s cannot be deployed: %s share a volume, and no node meets all their constraints: %s",
			p.Plan.Project, g, strings.Join(all, ", ")).
			WithHint("change the constraints, or give each service its own volume")
	}

	here := OnNode(p.Self.ID)
	for _, s := range g {
		for _, text := range all {
			if !p.Plan.Has(s.Job.Name) || slices.Contains(s.Job.Constraints, text) {
				continue
			}
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), text)
			if i := slices.IndexFunc(g, func(o *compose.Service) bool { return o.Here() != "" }); text == here && i >= 0 {
				p.Needs = append(p.Needs, s.Job.Access().Needs()...)
				if !p.DryRun && slices.Contains(p.Jobs[s.Job.Name].Constraints, here) { // an earlier deploy has said it
					continue
				}
				p.report().Notef("%s runs only on %s: it shares a volume with %s, which %s",
					s.Name, p.Self.Name, g[i].Name, "mounts "+strings.Join(g[i].Mounts, ", "))
			}
		}
	}
	return nil
}
