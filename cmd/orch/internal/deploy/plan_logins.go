package deploy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// labelFormerAuthPorts updates the label [api.LabelFormerAuthPorts] of each service. The label lists the ports to which
// domains once sent authentication requests (forward-auth), but no longer do. Ports from the old label are kept, so that the
// service does not appear changed in the next deploy.
func (pl *planner) labelFormerAuthPorts() {
	usesBefore := domains.LoginUses(pl.plan.storedJobs())
	usesAfter := domains.LoginUses(pl.plan.jobsAfter())

	for i := range pl.plan.Services {
		job := &pl.plan.Services[i].Job
		oldLabel := pl.plan.stored[job.Name].Labels[api.LabelFormerAuthPorts]
		everUsed := sortedUnique(authPorts(usesBefore, job.Name), strings.Fields(oldLabel))
		stillUsed := authPorts(usesAfter, job.Name)

		former := without(everUsed, stillUsed...)
		if len(former) > 0 {
			job.Labels[api.LabelFormerAuthPorts] = strings.Join(former, " ")
		}
	}
}

// authPorts returns the ports on which domains contact the named login service.
func authPorts(uses []domains.LoginUse, login string) (ports []string) {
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
	projectJobs := pl.plan.jobsAfter()
	if pl.opts.Prune {
		orphans := pl.plan.orphans()
		projectJobs = slices.DeleteFunc(projectJobs, func(job api.Job) bool { return slices.Contains(orphans, job.Name) })
	}

	before := slices.Concat(pl.plan.storedJobs(), pl.plan.otherJobs)
	after := slices.Concat(projectJobs, pl.plan.otherJobs)
	for _, lost := range domains.LostGuards(before, after) {
		pl.report.Warnf("with this deploy, %s", lost)
	}

	uses := domains.LoginUses(after)
	for _, job := range pl.plan.Jobs() {
		for _, warning := range domains.MissingLogins(job, uses) {
			pl.report.Warnf("%s", warning.Detail)
		}
	}
}
