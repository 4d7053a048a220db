package domains

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/urlpath"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A backendRoute describes a route from the side of its backend, which is either the job's tasks or an external server.
type backendRoute struct {
	domain api.Domain
	port   int     // the backend port, resolved even if the domain specifies none
	inner  string  // the path prefix that the backend receives in place of domain.Path
	beside []Route // all routes of the same site
}

// backendRouteOf resolves the backend port and the backend path prefix of one of the site's routes.
func backendRouteOf(w *world.World, s Site, r Route) backendRoute {
	e := backendRoute{domain: r.Domain, port: r.Domain.Port, beside: s.Routes}
	if e.port == 0 {
		e.port = defaultPort(w, w.Index.Jobs[r.Job])
	}
	if !r.Domain.Strip {
		e.inner = r.Domain.Path
	}
	return e
}

// defaultPort returns the task port for the job's domains that do not specify a port. It assumes 80 while no task is listening.
func defaultPort(w *world.World, j *record.Job) int {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.Listens != "" {
			return record.DomainTarget(api.Domain{}, a.DomainPort, record.ParsePorts(a.Listens))
		}
	}
	return api.HTTPPort
}

// guardedRoutes returns the routes that have access rules, keyed by job. Redirects are omitted.
func guardedRoutes(w *world.World) map[string][]backendRoute {
	all := map[string][]backendRoute{}
	for _, s := range Sites(w) {
		for _, r := range s.Routes {
			if r.Domain.Guarded() && !r.Domain.Redirects() {
				all[r.Job] = append(all[r.Job], backendRouteOf(w, s, r))
			}
		}
	}
	return all
}

// addressOf returns the public host and path at which this route exposes a backend path, which must be at or below e.inner. It returns ""
// if a route with a longer path would receive those requests instead.
func (e backendRoute) addressOf(backendPath string) string {
	path := e.domain.Path + strings.TrimPrefix(backendPath, e.inner)
	shadows := func(r Route) bool {
		return len(r.Domain.Path) > len(e.domain.Path) && urlpath.IsBelow(path, r.Domain.Path)
	}
	if slices.ContainsFunc(e.beside, shadows) {
		return ""
	}
	return e.domain.Name + path
}

// isWeaker reports whether the first domain's access rules are a strict subset of the other's: it lacks at least one of the rules and has
// no different rule of its own.
func isWeaker(d, other api.Domain) bool {
	return d.WithGuards(other) != d && other.WithGuards(d) == other
}

// bypass returns a warning if the route lets clients bypass access rules, or nil. That happens if another route of the same job protects a
// backend path that this route exposes with weaker rules. A route with allow=all is open on purpose.
func (e Exposure) bypass(s Site, r Route) *reason.Reason {
	if r.Domain.Allow == api.AllowAll || len(e.guarded[r.Job]) == 0 {
		return nil
	}

	open := backendRouteOf(e.w, s, r)
	for _, guarded := range e.guarded[r.Job] {
		sameServer := open.port == guarded.port && open.domain.To == guarded.domain.To
		shared := max(open.inner, guarded.inner) // the longer path, if one is a prefix of the other
		if !sameServer || !urlpath.IsBelow(shared, min(open.inner, guarded.inner)) || !isWeaker(open.domain, guarded.domain) {
			continue
		}

		// Warn only if both routes actually receive requests for the shared path.
		if openURL, guardedURL := open.addressOf(shared), guarded.addressOf(shared); openURL != "" && guardedURL != "" {
			return reason.New(reason.GuardBypassed, openURL, cmp.Or(shared, "/"), r.Job, guardedURL, r.Domain.Name+r.Domain.Path)
		}
	}
	return nil
}
