package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// requestGrace is how long an obsolete job may finish its open requests between losing its domains and being removed.
const requestGrace = 3 * time.Second

// movedDomains returns the domains that the named job currently serves, but that the plan assigns only to other jobs.
func (p *plan) movedDomains(name string) (moved []api.Domain) {
	for _, domain := range p.stored[name].Domains {
		var newOwners []string
		for _, job := range p.Jobs() {
			if slices.ContainsFunc(job.Spec().Domains, func(o api.Domain) bool { return o.Name == domain.Name && o.Path == domain.Path }) {
				newOwners = append(newOwners, job.Name)
			}
		}
		if len(newOwners) > 0 && !slices.Contains(newOwners, name) {
			moved = append(moved, domain)
		}
	}
	return moved
}

// withDomainsKept returns the job with its outgoing domains appended, which are the domains that the plan moves to other services. The job
// keeps them until all services are running, so that a domain is never unserved or free for another project to claim. If the extra domains
// would make the job invalid, it is returned unchanged.
func (p *plan) withDomainsKept(job api.Job) api.Job {
	kept, moved := job, p.movedDomains(job.Name)
	kept.Domains = slices.Concat(job.Domains, moved)
	if len(moved) == 0 || kept.Validate() != nil {
		return job
	}
	return kept
}

// releaseDomains removes each domain that has moved to another service from its previous job. Orphans (jobs that are no longer in the plan)
// lose their domains only with --prune, and are then given requestGrace to finish their open requests.
func (a *applier) releaseDomains(ctx context.Context, c console.Client, orphans []string) error {
	for _, job := range a.plan.Jobs() {
		if err := a.releaseDomainsOf(ctx, c, job.Name); err != nil {
			return err
		}
	}

	keepsDomains := func(name string) bool { return !a.opts.Prune || len(a.plan.movedDomains(name)) == 0 }
	orphans = slices.DeleteFunc(slices.Clone(orphans), keepsDomains)
	for _, name := range orphans {
		if err := a.releaseDomainsOf(ctx, c, name); err != nil {
			return err
		}
	}

	if len(orphans) > 0 {
		timing.Sleep(ctx, requestGrace)
	}
	return ctx.Err()
}

// releaseDomainsOf rewrites the named job without the domains that have moved to other services. The write does not replace any tasks.
func (a *applier) releaseDomainsOf(ctx context.Context, c console.Client, name string) error {
	moved := a.plan.movedDomains(name)
	if len(moved) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	job, err := c.Job(ctx, name)
	if err == nil {
		spec := job.Spec()
		spec.Domains = slices.DeleteFunc(slices.Clone(spec.Domains), func(d api.Domain) bool { return slices.Contains(moved, d) })
		_, err = c.Put(ctx, spec, api.WriteOptions{IfMatch: job.ETag, KeepDigest: true})
	}
	if err != nil {
		return fmt.Errorf("cannot remove %s from %s (deploy again to retry): %w", strings.Join(domainNames(moved), ", "), name, err)
	}
	return nil
}

// domainNames returns the name and path of each domain.
func domainNames(domains []api.Domain) []string {
	return output.Texts(domains, func(d api.Domain) string { return d.Name + d.Path })
}
