package deploy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// noteFormerAuthPorts sets [api.LabelFormerAuthPorts] for each login service whose port changes in the plan's domains. The label stays in
// later deploys, so that these find the service unchanged.
func (pl *planner) noteFormerAuthPorts() {
	before := jobspec.LoginUses(pl.plan.storedJobs())
	after := jobspec.LoginUses(pl.plan.jobsAfter())

	for i := range pl.plan.Services {
		job := &pl.plan.Services[i].Job
		current := authPorts(after, job.Name)
		former := slices.Concat(authPorts(before, job.Name), strings.Fields(pl.plan.stored[job.Name].Labels[api.LabelFormerAuthPorts]))
		former = slices.DeleteFunc(former, func(port string) bool { return slices.Contains(current, port) })
		if len(former) > 0 {
			slices.Sort(former)
			job.Labels[api.LabelFormerAuthPorts] = strings.Join(slices.Compact(former), " ")
		}
	}
}

func authPorts(uses []jobspec.LoginUse, login string) (ports []string) {
	for _, use := range uses {
		if use.Login == login {
			ports = append(ports, strconv.Itoa(use.Port))
		}
	}
	return ports
}

// warnOfAccess warns of the paths that the plan opens, and of those that it locks. It does so before the first write, since the command may
// be interrupted afterwards.
func (pl *planner) warnOfAccess() {
	orphans := pl.plan.orphans()
	after := slices.DeleteFunc(pl.plan.jobsAfter(), func(j api.Job) bool { return pl.opts.Prune && slices.Contains(orphans, j.Name) })
	after = append(after, pl.plan.others...)
	for _, lost := range jobview.LostGuards(slices.Concat(pl.plan.storedJobs(), pl.plan.others), after) {
		pl.report.Warnf("with this deploy, %s is no longer protected by %s", lost.Path, lost.Guards)
	}

	uses := jobspec.LoginUses(after)
	for _, job := range pl.plan.Jobs() {
		for _, domain := range job.Domains {
			hasLogin := slices.ContainsFunc(uses, func(u jobspec.LoginUse) bool { return u.Job == job.Name && u.Domain == domain })
			if domain.ForwardAuth != "" && !hasLogin {
				pl.report.Warnf("%s will reject all requests: no service matches forward-auth=%s", domain.Name+domain.Path, domain.ForwardAuth)
			}
		}
	}
}
