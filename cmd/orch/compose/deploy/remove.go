package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// RemoveJob removes a job that is one of several to go. If the others would serve its protected paths until their turn, it closes their
// open domains first.
func RemoveJob(ctx context.Context, c console.Client, name string, all []string, o api.WriteOptions) (api.Written, error) {
	written, refusal := c.Remove(ctx, name, o)
	if api.CodeOf(refusal) != api.GuardLost {
		return written, refusal
	}

	jobs, err := c.Jobs(ctx)
	if err != nil {
		return written, err
	}
	if err := CheckRemoval(jobs, all); err != nil {
		return written, err
	}

	for _, job := range jobs {
		if job.Name == name || !slices.Contains(all, job.Name) {
			continue
		}
		if err := closeDomains(ctx, c, job); err != nil && api.CodeOf(err) != api.NotStored { // the removal reports full disks
			return written, fmt.Errorf("cannot close the domains of %s, which has to be removed first: %w", job.Name, err)
		}
	}
	return c.Remove(ctx, name, o)
}

// CheckRemoval returns a GuardLost error if the jobs that remain without the named ones would serve a protected path without any rule.
func CheckRemoval(jobs []api.Job, names []string) error {
	return domains.CheckGuardsKept(jobs, filter(jobs, func(job api.Job) bool { return !slices.Contains(names, job.Name) }))
}

// closeDomains makes the job's domains without an access rule reject all clients.
func closeDomains(ctx context.Context, c console.Client, job api.Job) error {
	const nobody = "0.0.0.0"

	spec := job.Spec()
	for i, domain := range spec.Domains {
		if !domain.Guarded() && domain.Allow != api.AllowAll {
			spec.Domains[i].Allow = nobody
		}
	}
	if slices.Equal(spec.Domains, job.Domains) {
		return nil
	}

	_, err := c.Put(ctx, spec, api.WriteOptions{IfMatch: job.ETag, KeepDigest: true})
	return err
}
