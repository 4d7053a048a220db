package placement

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// This file keeps the planner's own decisions from defeating x-orch-apart.

// apartPair returns a service of each group such that the two must not share a node, or nil for both.
func (g Group) apartPair(other Group) (*compose.Service, *compose.Service) {
	for _, a := range g {
		for _, b := range other {
			if api.MustStayApart(&a.Job, &b.Job) {
				return a, b
			}
		}
	}
	return nil, nil
}

// KeepApart fails if two services that must stay apart can only run on the same node. If only one of
// them is tied to a node, it starts first, so that the other does not take that node. The volumes
// are the result of [Planner.Colocate].
func (p *Planner) KeepApart(volumes []NewVolumes) error {
	if !slices.ContainsFunc(p.Plan.Services, func(s compose.Service) bool { return s.Job.Apart != "" }) {
		return nil
	}

	groups := p.groups()
	for _, g := range groups {
		if a, b := g.apartPair(g); a != nil {
			const format = "%s cannot be deployed: %s and %s have x-orch-apart %s, but shared volumes or networks tie %s to one node"
			return api.Errorf(api.Invalid, format, p.Plan.Project, a.Name, b.Name, a.Job.Apart, g).
				WithHint("give each service its own volumes, or remove x-orch-apart")
		}

		for _, other := range groups {
			if err := p.keepOffNode(g, other, volumes); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepOffNode keeps the other group off the node to which g is tied, if the two must stay apart.
func (p *Planner) keepOffNode(g, other Group, volumes []NewVolumes) error {
	tied, free := g.apartPair(other)
	node := g.fixedNode(volumes)
	if tied == nil || node == "" {
		return nil
	}
	if tied.Job.Type == api.BatchJob || free.Job.Type == api.BatchJob || tied.Job.Replicas == 0 || free.Job.Replicas == 0 {
		return nil // the two need not run at the same time
	}

	if NodeOf(g.constraints()) == node && NodeOf(other.constraints()) == node && p.isNewInGroup(tied, free) {
		const format = "%s cannot be deployed: %s and %s have x-orch-apart %s, but bind mounts or constraints tie both to one node"
		return api.Errorf(api.Invalid, format, p.Plan.Project, tied.Name, free.Name, tied.Job.Apart).
			WithHint("use volumes or configs instead of bind mounts in one of them, or remove x-orch-apart")
	}

	_, isDeployed := p.Jobs[tied.Job.Name]
	if isDeployed || other.fixedNode(volumes) != "" || p.dependsOn(tied, free.Name) {
		return nil
	}
	startAfter(free, tied.Name)

	// A dry run plans the services in the order of the file.
	if _, exists := p.Jobs[free.Job.Name]; p.DryRun && !exists {
		addConstraint(&free.Job, notOnNode(node))
	}
	return nil
}

// mayTakeNodeOfDependent reports whether g starts before a service from which it must stay apart, and
// whose node is chosen in advance. The node of g then has to be chosen in advance too.
func (p *Planner) mayTakeNodeOfDependent(g Group) bool {
	if !slices.ContainsFunc(g, func(s *compose.Service) bool { return s.Job.Apart != "" }) {
		return false
	}

	for _, other := range p.groups() {
		first, dependent := g.apartPair(other)
		isTied := len(other) > 1 || NodeOf(other.constraints()) != ""
		if first != nil && isTied && p.dependsOn(dependent, first.Name) {
			return true
		}
	}
	return false
}

// isNewInGroup reports whether this deploy changes the anti-affinity group or the constraints of one
// of the services. Otherwise their data may have been moved apart, which overrides constraints.
func (p *Planner) isNewInGroup(services ...*compose.Service) bool {
	return slices.ContainsFunc(services, func(s *compose.Service) bool { return !s.Job.SamePlacement(p.Jobs[s.Job.Name]) })
}

// fixedNode returns the node to which a constraint or one of the new volumes ties the group, or "".
func (g Group) fixedNode(volumes []NewVolumes) api.NodeID {
	for _, v := range volumes {
		if v.group.String() == g.String() {
			return v.Node
		}
	}
	return NodeOf(g.constraints())
}

// avoidingGroup returns a predictor that leaves out the nodes of the services from which g must stay
// apart. The cluster does not know these services yet.
func (p *Planner) avoidingGroup(g Group, volumes []NewVolumes, predictNode NodePredictor) NodePredictor {
	return func(job api.Job) api.NodeID {
		for _, other := range p.groups() {
			if member, _ := g.apartPair(other); member != nil && other.fixedNode(volumes) != "" {
				addConstraint(&job, notOnNode(other.fixedNode(volumes)))
			}
		}
		return predictNode(job)
	}
}

// notOnNode returns the constraint that keeps a job off the node.
func notOnNode(id api.NodeID) string { return "node.id!=" + string(id) }

// dependsOn reports whether the service waits for the named one, directly or not.
func (p *Planner) dependsOn(s *compose.Service, name string) bool {
	for _, after := range s.After {
		i := slices.IndexFunc(p.Plan.Services, func(other compose.Service) bool { return other.Name == after.Service })
		if after.Service == name || i >= 0 && p.dependsOn(&p.Plan.Services[i], name) {
			return true
		}
	}
	return false
}
