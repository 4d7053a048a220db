package jobview

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// warnOfOpenDomains says on stderr how clients may get to domains of the jobs that are not meant for them. If the request fails, it
// prints nothing.
func warnOfOpenDomains(ctx context.Context, report output.Reporter, c console.Client, jobs ...api.Job) {
	names := domainNames(jobs)
	server, err := console.As[api.DomainServer](c)
	if err != nil || len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, _ := server.Domains(ctx) // the write has succeeded, and orch domain ls has the warnings too
	for _, d := range all {
		if !slices.Contains(names, d.Name) {
			continue
		}
		for _, warning := range d.Warnings {
			report.Warnf("%s", warning)
		}
	}
}

// warnOfLostGuards warns of each path that is now served without a guard that it had. Before has the changed jobs as they were. It reads
// all jobs, since a domain can move to another job, or inherit the guards of one. If that fails, it prints nothing.
func warnOfLostGuards(ctx context.Context, report output.Reporter, c console.Client, before ...api.Job) {
	if len(domainNames(before)) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	now, _ := c.Jobs(ctx) // an error must not fail a write that has succeeded

	for _, lost := range domains.LostGuards(slices.Concat(now, before), now) {
		report.Warnf("%s", lost)
	}
}

func domainNames(jobs []api.Job) (names []string) {
	for _, j := range jobs {
		for _, d := range j.Spec().Domains {
			names = append(names, d.Name)
		}
	}
	return names
}

// warnOfLostLogins warns of each domain whose login service is one of the given jobs, as they were before a write, and is now stopped or
// removed. If the request fails, it prints nothing.
func warnOfLostLogins(ctx context.Context, report output.Reporter, c console.Client, before ...api.Job) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return
	}

	active := slices.DeleteFunc(slices.Clone(all), func(j api.Job) bool {
		return domains.HasNoTasks(j) || j.Status != nil && j.Status.State == api.JobStopped
	})
	ended := slices.DeleteFunc(slices.Clone(before), func(j api.Job) bool {
		return slices.ContainsFunc(active, func(other api.Job) bool { return other.Name == j.Name })
	})
	for _, use := range domains.LostLogins(slices.Concat(active, ended), active) {
		report.Warnf("%s", use.DescribeLoss())
	}
}
