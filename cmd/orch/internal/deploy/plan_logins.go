package deploy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// noteFormerAuthPorts records the ports of each login (forward-auth) service that domains used before but no longer use, in the label
// [api.LabelFormerAuthPorts]. Later deploys carry the label over, so that the service does not appear changed.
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

// authPorts returns the ports on which domains contact the named login service.
func authPorts(uses []jobspec.LoginUse, login string) (ports []string) {
	for _, use := range uses {
		if use.Login == login {
			ports = append(ports, strconv.Itoa(use.Port))
		}
	}
	return ports
}

// warnOfAccess warns about URL paths that lose their access protection in this deploy, and about paths that will reject all requests
// because their login service is missing. It runs before the first write, because the command may be interrupted later.
func (pl *planner) warnOfAccess() {
	orphans := pl.plan.orphans()
	jobsAfter := slices.DeleteFunc(pl.plan.jobsAfter(), func(j api.Job) bool { return pl.opts.Prune && slices.Contains(orphans, j.Name) })
	jobsAfter = append(jobsAfter, pl.plan.others...)
	for _, lost := range jobview.LostGuards(slices.Concat(pl.plan.storedJobs(), pl.plan.others), jobsAfter) {
		pl.report.Warnf("with this deploy, %s is no longer protected by %s", lost.Path, lost.Guards)
	}

	uses := jobspec.LoginUses(jobsAfter)
	for _, job := range pl.plan.Jobs() {
		for _, domain := range job.Domains {
			hasLogin := slices.ContainsFunc(uses, func(u jobspec.LoginUse) bool { return u.Job == job.Name && u.Domain == domain })
			if domain.ForwardAuth != "" && !hasLogin {
				pl.report.Warnf("%s will reject all requests: no service matches forward-auth=%s", domain.Name+domain.Path, domain.ForwardAuth)
			}
		}
	}
}
