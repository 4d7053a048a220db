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
	if len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, _ := c.Domains(ctx) // the write has succeeded, and orch domain ls has the warnings too
	for _, d := range all {
		if !slices.Contains(names, d.Name) {
			continue
		}
		for _, warning := range d.Warnings {
			report.Warnf("%s", warning)
		}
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
