package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// checkGuards rejects a deploy whose result would leave a protected path without any access rule. A node checks only one write at a time,
// and would refuse halfway through the deploy.
func (pl *planner) checkGuards(context.Context, console.Client) error {
	if err := pl.plan.orderGuardChanges(pl.opts.Prune); err != nil {
		return fmt.Errorf("cannot deploy %s (nothing was changed): %w", pl.plan.Project, err)
	}
	return nil
}

// keepPathsProtected makes all services keep their current domains if the earlier ones would leave a path without any access rule. A
// rollback may be automatic, so it must not be refused.
func (rp *rollbackPlanner) keepPathsProtected() {
	const removesOrphans = false // a rollback only stops them
	err := rp.plan.orderGuardChanges(removesOrphans)
	if err == nil {
		return
	}

	for i, s := range rp.plan.Services {
		rp.plan.Services[i].Job = domains.WithDomainsOf(s.Job, rp.plan.stored[s.Job.Name])
	}
	rp.report.Notef("%s keeps its current domains. Otherwise: %v", rp.plan.Project, err)
}

// orderGuardChanges arranges the plan so that no step opens a path. It fails if the result of the plan would.
func (p *plan) orderGuardChanges(removesOrphans bool) error {
	before := slices.Concat(p.storedJobs(), p.otherJobs)
	if err := domains.CheckGuardsKept(before, p.clusterAfter(removesOrphans)); err != nil {
		return err
	}
	p.holdDomains(before)
	return nil
}

// clusterAfter returns all jobs of the cluster as the plan leaves them.
func (p *plan) clusterAfter(removesOrphans bool) []api.Job {
	jobs := p.jobsAfter()
	if removesOrphans {
		orphans := p.orphans()
		jobs = slices.DeleteFunc(jobs, func(job api.Job) bool { return slices.Contains(orphans, job.Name) })
	}
	return slices.Concat(jobs, p.otherJobs)
}

// holdDomains makes a service keep the protected domains that it gives up, if a path would be open without them until another job has
// changed. The applier removes them last.
func (p *plan) holdDomains(cluster []api.Job) {
	p.heldDomains = map[string][]api.Domain{}
	for i := range p.Services {
		job := &p.Services[i].Job
		dropped := filter(p.stored[job.Name].Domains, func(old api.Domain) bool {
			return old.Guarded() && !slices.ContainsFunc(job.Domains, func(d api.Domain) bool { return d.Name == old.Name && d.Path == old.Path })
		})
		if len(dropped) == 0 {
			continue
		}

		others := filter(cluster, func(other api.Job) bool { return other.Name != job.Name })
		if domains.CheckGuardsKept(cluster, append(others, *job)) != nil {
			p.heldDomains[job.Name] = dropped
			job.Domains = slices.Concat(job.Domains, dropped)
		}
	}
}
