package jobview

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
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

	for _, lost := range LostGuards(slices.Concat(now, before), now) {
		report.Warnf("%s is no longer protected by %s", lost.Path, lost.Guards)
	}
}

// A LostGuard is a path that is served without some guards that it had.
type LostGuard struct{ Path, Guards string }

// LostGuards compares two states of the cluster's jobs. If a state has a name twice, the later job counts.
func LostGuards(before, after []api.Job) (all []LostGuard) {
	old, next := accessOf(before), accessOf(after)
	for _, d := range slices.Concat(old.domains, old.closed, next.domains) {
		now, isServed := next.at(d)
		was, _ := old.at(d)
		lost := lostGuards(was, now)
		if old.isClosed(d) && !now.Guarded() {
			lost = []string{"another service of its project"}
		}
		if isServed && len(lost) > 0 {
			all = append(all, LostGuard{Path: d.Name + d.Path, Guards: strings.Join(lost, " and ")})
		}
	}

	slices.SortFunc(all, func(a, b LostGuard) int { return cmp.Compare(a.Path, b.Path) })
	return slices.Compact(all)
}

// access has the domains of a cluster with the guards that they inherit, and the paths that are closed unless a domain has them.
type access struct{ domains, closed []api.Domain }

func accessOf(jobs []api.Job) (a access) {
	written := map[string][]api.Domain{}
	closed := map[string][]api.Domain{}
	for _, j := range jobs {
		written[j.Name] = j.Domains
		closed[j.Name] = j.GuardedPaths()
	}
	maps.DeleteFunc(written, func(_ string, domains []api.Domain) bool { return len(domains) == 0 })

	for _, job := range slices.Sorted(maps.Keys(written)) {
		a.closed = append(a.closed, closed[job]...)
		for _, d := range written[job] {
			if d.Allow != api.AllowAll {
				d = compose.WithInheritedGuards(d, job, written)
			}
			a.domains = append(a.domains, d)
		}
	}
	return a
}

// at returns the domain that gets the requests for the name and path of d, if any does.
func (a access) at(d api.Domain) (api.Domain, bool) {
	match, ok := api.MatchDomain(a.domains, d.Name, d.Path)
	return match, ok && !a.isClosed(d)
}

func (a access) isClosed(d api.Domain) bool {
	route, _ := api.MatchDomain(a.domains, d.Name, d.Path)
	closed, ok := api.MatchDomain(a.closed, d.Name, d.Path)
	return ok && len(closed.Path) > len(route.Path)
}

// lostGuards returns the options of the kinds of guard that was has and now lacks.
func lostGuards(was, now api.Domain) (options []string) {
	limits := func(d api.Domain) bool { return api.Domain{Allow: d.Allow}.Guarded() }
	if limits(was) && !limits(now) {
		options = append(options, "allow="+strings.Join(was.Allow.Items(), ",allow="))
	}
	if was.Auth != "" && now.Auth == "" {
		options = append(options, "auth="+was.Auth)
	}
	if was.ForwardAuth != "" && now.ForwardAuth == "" {
		options = append(options, "forward-auth="+was.ForwardAuth)
	}
	return options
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

	active := map[string]bool{}
	all = slices.DeleteFunc(slices.Clone(all), func(j api.Job) bool {
		hasNoTasks := j.Type == api.ServiceJob && j.Replicas == 0 && !j.OnlyRoutes()
		return hasNoTasks || j.Status != nil && j.Status.State == api.JobStopped
	})
	for _, j := range all {
		active[j.Name] = true
	}
	served := jobspec.LoginUses(all) // another job may have taken over the name of the service
	ended := slices.DeleteFunc(slices.Clone(before), func(j api.Job) bool { return active[j.Name] })

	for _, use := range jobspec.LoginUses(slices.Concat(all, ended)) {
		isServed := slices.ContainsFunc(served, func(o jobspec.LoginUse) bool { return o.Job == use.Job && o.Domain == use.Domain })
		if active[use.Job] && !isServed {
			report.Warnf("domain %s now rejects all requests, because its login service %s is not running",
				use.Domain.Name+use.Domain.Path, use.Login)
		}
	}
}
