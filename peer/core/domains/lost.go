package domains

// This file compares the access rules of two states of the cluster, for nodes and for the commands.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A LostGuard is a path that is served without some guards that it had.
type LostGuard struct{ Path, Guards string }

// String returns the warning for users.
func (l LostGuard) String() string { return l.Path + " is no longer protected by " + l.Guards }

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

	// Only jobs with guards can pass any on. Omitting the others keeps a domain with many paths fast.
	guarding := maps.Clone(written)
	maps.DeleteFunc(guarding, func(_ string, domains []api.Domain) bool { return !slices.ContainsFunc(domains, api.Domain.Guarded) })

	for _, job := range slices.Sorted(maps.Keys(written)) {
		a.closed = append(a.closed, closed[job]...)
		for _, d := range written[job] {
			if d.Allow != api.AllowAll {
				d = WithInheritedGuards(d, job, guarding)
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

// WithInheritedGuards returns d, a domain of the named service, with each kind of guard that it lacks. That comes from the other service
// with the longest path that includes the path of d.
func WithInheritedGuards(d api.Domain, service string, written map[string][]api.Domain) api.Domain {
	var above []api.Domain
	for _, other := range slices.Sorted(maps.Keys(written)) {
		if match, ok := api.MatchDomain(written[other], d.Name, d.Path); ok && other != service && match.Name == d.Name {
			above = append(above, match)
		}
	}
	slices.SortStableFunc(above, func(a, b api.Domain) int { return cmp.Compare(len(b.Path), len(a.Path)) })

	for _, other := range above {
		d = d.WithGuards(other).WithGuards(d)
	}
	return d
}
