package domains

import (
	"iter"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A place is a host name with a path.
type place struct{ name, path string }

func placeOf(domain api.Domain) place { return place{domain.Name, domain.Path} }

// withParents yields the place, and then each of its parent paths up to the root.
func (p place) withParents() iter.Seq[place] {
	return func(yield func(place) bool) {
		for yield(p) && p.path != "" {
			p.path = p.path[:max(0, strings.LastIndexByte(p.path, '/'))]
		}
	}
}

// Rules holds the domains that have an access rule or allow=all, and passes these on to their subpaths.
type Rules map[place][]api.DomainRoute

// Add records the access rules of a job's domain. If several jobs have one path, the first takes precedence.
func (r Rules) Add(job string, domain api.Domain) {
	if hasRule(domain) {
		r[placeOf(domain)] = append(r[placeOf(domain)], api.DomainRoute{Job: job, Domain: domain})
	}
}

// hasRule reports whether the domain says who may use it.
func hasRule(domain api.Domain) bool { return domain.Guarded() || domain.Allow == api.AllowAll }

// Inherit returns the domain with each kind of access rule that it lacks, from the longest enclosing path that has one. It also reports
// whether the domain or an enclosing path has allow=all.
func (r Rules) Inherit(domain api.Domain) (_ api.Domain, allowsAll bool) {
	if domain.Allow == api.AllowAll {
		return domain, true
	}

	// Below a path with allow=all, its job has waived its own rules of shorter paths. The rules of other jobs still apply.
	var waived []string
	for enclosing := range placeOf(domain).withParents() {
		for _, route := range r[enclosing] {
			if slices.Contains(waived, route.Job) {
				continue
			}

			inherited := domain.WithGuards(route.Domain)
			domain = inherited.WithGuards(domain)
			if route.Domain.Allow == api.AllowAll {
				waived = append(waived, route.Job)
			}
		}
	}
	return domain, len(waived) > 0
}

// isPrivateName reports whether name cannot be in the public DNS.
func isPrivateName(name string) bool {
	return api.Domain{Name: name}.Source() == api.SourceCluster || !strings.Contains(name, ".") || strings.HasSuffix(name, ".local")
}
