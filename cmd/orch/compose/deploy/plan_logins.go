package deploy

import (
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

// warnOfAccess warns about URL paths that will reject all requests because their login service is missing. It runs before the first write,
// because the command may be interrupted later.
func (pl *planner) warnOfAccess() {
	uses := domains.LoginUses(pl.plan.clusterAfter(pl.opts.Prune))
	for _, job := range pl.plan.Jobs() {
		for _, warning := range domains.MissingLogins(job, uses) {
			pl.report.Warnf("%s", warning.Detail)
		}
	}
}
