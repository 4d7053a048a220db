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

// An entrance is a route as its tasks, or its server outside the cluster, see it.
type entrance struct {
	domain api.Domain
	port   int     // of the tasks, also if domain names none
	inner  string  // what they get in place of domain.Path
	beside []Route // all routes of its site
}

func entranceOf(w *world.World, s Site, r Route) entrance {
	e := entrance{domain: r.Domain, port: r.Domain.Port, beside: s.Routes}
	if e.port == 0 {
		e.port = defaultPort(w, w.Index.Jobs[r.Job])
	}
	if !r.Domain.Strip {
		e.inner = r.Domain.Path
	}
	return e
}

// defaultPort returns the port to which the domains of j lead that name none. While no task listens, it assumes 80.
func defaultPort(w *world.World, j *record.Job) int {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.Listens != "" {
			return record.DomainTarget(api.Domain{}, a.DomainPort, record.ParsePorts(a.Listens))
		}
	}
	return api.HTTPPort
}

// guardedEntrances returns the routes with a guard, by job.
func guardedEntrances(w *world.World) map[string][]entrance {
	all := map[string][]entrance{}
	for _, s := range Sites(w) {
		for _, r := range s.Routes {
			if r.Domain.Guarded() && !r.Domain.Redirects() {
				all[r.Job] = append(all[r.Job], entranceOf(w, s, r))
			}
		}
	}
	return all
}

// addressOf returns the name and path at which e leads to a path of the tasks, which is e.inner or below it. It returns "" if a longer
// route gets those requests.
func (e entrance) addressOf(inner string) string {
	path := e.domain.Path + strings.TrimPrefix(inner, e.inner)
	takes := func(r Route) bool {
		return len(r.Domain.Path) > len(e.domain.Path) && urlpath.IsBelow(path, r.Domain.Path)
	}
	if slices.ContainsFunc(e.beside, takes) {
		return ""
	}
	return e.domain.Name + path
}

// isWeaker reports whether d lacks a guard of other, and has none of its own instead.
func isWeaker(d, other api.Domain) bool {
	return d.WithGuards(other) != d && other.WithGuards(d) == other
}

// bypass says how the route r of s leads to a path that another route of its job guards, or returns nil.
func (e Exposure) bypass(s Site, r Route) *reason.Reason {
	if r.Domain.Allow == api.AllowAll || len(e.guarded[r.Job]) == 0 {
		return nil
	}

	open := entranceOf(e.w, s, r)
	for _, guarded := range e.guarded[r.Job] {
		sameServer := open.port == guarded.port && open.domain.To == guarded.domain.To
		shared := max(open.inner, guarded.inner) // the longer one, if one includes the other
		if !sameServer || !urlpath.IsBelow(shared, min(open.inner, guarded.inner)) || !isWeaker(open.domain, guarded.domain) {
			continue
		}
		if around, through := open.addressOf(shared), guarded.addressOf(shared); around != "" && through != "" {
			return reason.New(reason.GuardBypassed, around, cmp.Or(shared, "/"), r.Job, through, r.Domain.Name+r.Domain.Path)
		}
	}
	return nil
}
