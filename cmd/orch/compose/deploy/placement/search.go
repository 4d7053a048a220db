package placement

import "slices"

// ExpectedConstraints predicts the constraints of each service in the deploy, by job name. A
// service gets the constraints of its group, and a bind mount pins the group to p.Host.
func (p *Planner) ExpectedConstraints() map[string][]string {
	byJob := map[string][]string{}
	for _, group := range p.groups() {
		constraints := group.constraints()
		hostPin := OnNode(p.Host.ID)
		if slices.ContainsFunc(group, mountsHostPath) && !slices.Contains(constraints, hostPin) {
			constraints = append(constraints, hostPin)
		}

		for _, s := range group {
			byJob[s.Job.Name] = constraints
		}
	}
	return byJob
}
