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

// requestGrace is how long an orphan that has given up its domains has for its open requests, before it is removed.
const requestGrace = 3 * time.Second

// movedDomains returns the domains that the named job has in the cluster, and that the file gives to other services only.
func (p *plan) movedDomains(name string) (out []api.Domain) {
	for _, has := range p.stored[name].Domains {
		var gets []string
		for _, job := range p.Jobs() {
			if slices.ContainsFunc(job.Spec().Domains, func(o api.Domain) bool { return o.Name == has.Name && o.Path == has.Path }) {
				gets = append(gets, job.Name)
			}
		}
		if len(gets) > 0 && !slices.Contains(gets, name) {
			out = append(out, has)
		}
	}
	return out
}

// withDomainsKept returns job with the domains that the file moves from it to other services, unless that would make it invalid. The job
// keeps them until all services run, so that no name is without a job, or free for another project.
func (p *plan) withDomainsKept(job api.Job) api.Job {
	kept, passed := job, p.movedDomains(job.Name)
	kept.Domains = slices.Concat(job.Domains, passed)
	if len(passed) == 0 || kept.Validate() != nil {
		return job
	}
	return kept
}

// releaseDomains removes each moved domain from the job that had it before. It changes orphans only with --prune, and then waits for
// requestGrace.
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

// releaseDomainsOf stores the named job without the domains that it passes on. That replaces none of its tasks.
func (a *applier) releaseDomainsOf(ctx context.Context, c console.Client, name string) error {
	passed := a.plan.movedDomains(name)
	if len(passed) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	job, err := c.Job(ctx, name)
	if err == nil {
		spec := job.Spec()
		spec.Domains = slices.DeleteFunc(slices.Clone(spec.Domains), func(has api.Domain) bool { return slices.Contains(passed, has) })
		_, err = c.Put(ctx, spec, api.WriteOptions{IfMatch: job.ETag, KeepDigest: true})
	}
	if err != nil {
		return fmt.Errorf("cannot remove %s from %s (deploy again to retry): %w", strings.Join(domainNames(passed), ", "), name, err)
	}
	return nil
}

// domainNames returns the name and path of each domain.
func domainNames(domains []api.Domain) []string {
	return output.Texts(domains, func(d api.Domain) string { return d.Name + d.Path })
}
