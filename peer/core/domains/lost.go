package domains

// This file finds the protected paths that a change would open. Nodes check each write, and commands check a change of several jobs.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CheckGuardsKept returns a GuardLost error if a path that is protected among the jobs before a change is served without any access rule
// after it, by a domain that does not say allow=all. Stopped jobs count, since they keep their domains and can start at any time.
func CheckGuardsKept(before, after []api.Job) error {
	if !slices.ContainsFunc(before, hasGuards) {
		return nil
	}

	old, next := accessOf(before), accessOf(after)
	for _, path := range placesToCompare(old, next) {
		was, now := old.at(path), next.at(path)
		if was.isProtected && now.isOpen && !old.fallsToOtherProject(was.claim, now.claim) {
			return guardLost(path, was.claim, now.claim)
		}
	}
	return nil
}

func hasGuards(job api.Job) bool {
	return slices.ContainsFunc(job.Domains, api.Domain.Guarded) || len(job.GuardedPaths()) > 0
}

// guardLost returns the error for a path that would pass from a protected claim to an open one.
func guardLost(path place, was, now claim) error {
	rules := strings.Join(api.Domain{}.WithGuards(was.domain).Options(), ",")
	hint := reason.TryAllowAll
	if isPrivateName(path.name) {
		hint = reason.TryAllowPrivate
	}
	return api.Errorf(api.GuardLost, "%s is protected by %.200s, but job %s would serve it without any access rule",
		path.name+path.path, cmp.Or(rules, "another service of its project"), now.job).
		WithHint(hint, now.domain.Name+now.domain.Path, now.job)
}

// WithDomainsOf returns the job with the domains and the guarded paths of its stored version, so that writing it opens no path. A path that
// both versions have keeps the job's port and protocol, which must match its tasks.
func WithDomainsOf(job, stored api.Job) api.Job {
	own := map[place]api.Domain{}
	for _, domain := range job.Domains {
		own[placeOf(domain)] = domain
	}

	job.Domains = slices.Clone(stored.Domains)
	for i := range job.Domains {
		domain := &job.Domains[i]
		if other, ok := own[placeOf(*domain)]; ok && other.ReachesTasks() && domain.ReachesTasks() {
			domain.Port, domain.H2C, domain.TLS = other.Port, other.H2C, other.TLS
		}
	}
	job.AddGuardedPaths(stored.GuardedPaths())
	return job
}

// AsProbe returns a job for a dry run that is not about domains. It has none, unless a node might refuse to drop those of the stored job.
func AsProbe(job, stored api.Job) api.Job {
	if hasGuards(stored) && !record.LifecycleOf(&job).Batch {
		return WithDomainsOf(job, stored)
	}
	job.Domains = nil
	return job
}

// A claim is one domain of a job.
type claim struct {
	job, project string
	domain       api.Domain
}

// A verdict says how a path is served. Both flags are false if no job serves it, or if it has allow=all.
type verdict struct {
	claim       // with its inherited rules
	isProtected bool
	isOpen      bool
}

// access says how each path of some jobs is served.
type access struct {
	verdicts map[place]verdict   // at the paths that jobs have or guard
	paths    map[string][]string // those paths, by name
	claims   map[claim]bool
}

func accessOf(jobs []api.Job) access {
	a := access{verdicts: map[place]verdict{}, paths: map[string][]string{}, claims: map[claim]bool{}}
	rules := map[string]Rules{} // by project
	var claims []claim
	for _, job := range jobs {
		project := cmp.Or(job.Project(), api.DefaultProject)
		if rules[project] == nil {
			rules[project] = Rules{}
		}
		names := map[string]bool{}
		for _, domain := range job.Domains {
			names[domain.Name] = true
			rules[project].Add(job.Name, domain)
			claims = append(claims, claim{job: job.Name, project: project, domain: domain})
		}

		// A guarded path rejects all clients, unless a claim replaces this verdict.
		for _, guarded := range job.GuardedPaths() {
			if names[guarded.Name] {
				a.verdicts[placeOf(guarded)] = verdict{project: project, isProtected: true}
			}
		}
	}

	for _, c := range claims {
		a.claims[c] = true
		a.addClaim(c, rules[c.project])
	}
	for path := range a.verdicts {
		a.paths[path.name] = append(a.paths[path.name], path.path)
	}
	return a
}

// addClaim sets the verdict at the claim's path. Any job that has a path may get its requests, so an open claim outweighs the others, and a
// protected one outweighs allow=all.
func (a access) addClaim(c claim, rules Rules) {
	c.domain, _ = rules.Inherit(c.domain)
	next := verdict{claim: c, isProtected: c.domain.Guarded(), isOpen: !hasRule(c.domain)}

	known := a.verdicts[placeOf(c.domain)]
	if known.job == "" || next.isOpen || next.isProtected && !known.isOpen {
		a.verdicts[placeOf(c.domain)] = next
	}
}

// at returns the verdict for the requests to a path. A wildcard serves the names that no job has.
func (a access) at(path place) verdict {
	if a.paths[path.name] == nil {
		path.name = WildcardOf(path.name)
	}
	for enclosing := range path.withParents() {
		if found, ok := a.verdicts[enclosing]; ok {
			return found
		}
	}
	return verdict{}
}

// fallsToOtherProject reports whether a project has given up a name, which another project's existing wildcard now serves. That exposes
// nothing of the first project, which must be able to remove its domains.
func (a access) fallsToOtherProject(was, now claim) bool {
	return was.project != now.project && a.claims[now]
}

// placesToCompare returns, sorted, the paths at which the verdicts of two states can begin to differ.
func placesToCompare(old, next access) []place {
	places := map[place]bool{}
	for _, pair := range [][2]access{{old, next}, {next, old}} {
		one, other := pair[0], pair[1]
		for name, paths := range one.paths {
			if other.paths[name] == nil { // the other state serves the name through its wildcard
				paths = slices.Concat(paths, other.paths[WildcardOf(name)])
			}
			for _, path := range paths {
				places[place{name, path}] = true
			}
		}
	}
	return slices.SortedFunc(maps.Keys(places), func(a, b place) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.path, b.path))
	})
}

// WildcardOf returns the wildcard that matches a host name.
func WildcardOf(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return "*." + parent
}
