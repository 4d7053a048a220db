package network

import (
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/network/httpproxy"
)

// setDomains tells the certifier and the proxy which sites have changed, given the changed
// services. It returns the ports that this node opens for all sites, each with a job.
func (n *Network) setDomains(w *world.World, services map[string]*api.NamedService) map[int]string {
	changed := n.sites.Update(w, slices.Collect(maps.Keys(services))...)
	sites := n.sites.All()
	n.certifier.Set(w, sites)
	if n.cfg.NoDomains && !n.cfg.NoRealPorts {
		return nil
	}
	table := httpproxy.Table{Trusted: w.Index.DomainSettings.TrustedNetworks(), Links: n.retiredLinks.all()}
	table.Gone = func(id api.NodeID) bool { return !w.Node(id).Alive && !w.Node(id).Restarting } // its old agent may still answer
	table.Silent = func(id api.NodeID) bool { return w.Node(id).IsSilent() }
	for _, name := range changed {
		s := sites.Get(name)
		if s == nil {
			table.Removed = append(table.Removed, name)
			continue
		}

		site := httpproxy.Site{Name: s.Name, Plain: s.Source == api.SourceNone}
		for _, r := range s.Routes {
			route := routeOf(w, r, n.services.TasksOf(r.Job))
			route.Guards = n.guardsOf(w, r)
			site.Routes = append(site.Routes, route)
		}
		for _, r := range s.ClosedPaths(w) {
			site.Routes = append(site.Routes, httpproxy.Route{Path: r.Domain.Path, Job: r.Job, Guards: httpproxy.Guards{Missing: true}})
		}
		table.Sites = append(table.Sites, site)
	}
	n.proxy.Set(table)
	if n.cfg.NoDomains || w.Index.Removals[w.Self].Is(record.Banned) { // a banned node gets no new access rules
		return nil
	}
	return n.sites.Ports()
}

// ServeDomains takes over the connection of a client to a port of the domains.
func (n *Network) ServeDomains(c net.Conn, port int) { n.proxy.Serve(c, port == api.HTTPSPort) }

// routeOf returns r with those of the tasks of its job that are ready for it.
func routeOf(w *world.World, r domains.Route, tasks []api.ServiceTask) httpproxy.Route {
	d := r.Domain
	route := httpproxy.Route{
		Path: d.Path, Job: r.Job, Runs: r.Runs, H2C: d.H2C, TLS: d.TLS, Strip: d.Strip, Sticky: d.Sticky,
		Redirect: d.Redirect, RedirectPath: d.RedirectPath, Headers: headersOf(d),
	}
	switch {
	case d.To == "":
		route.Tasks = readyTasks(tasks, domains.Targets(w, r))
	case r.Runs:
		route.To, _ = url.Parse(d.To) // after an error, the route leads nowhere
	}

	j := w.Job(r.Job)
	route.Versions = map[httpproxy.Task]string{}
	for _, t := range route.Tasks {
		route.Versions[t] = versionOf(w, j, t.Attempt)
	}
	route.Current = j.Hash
	if j.HasCanaries() {
		route.Trial = j.Hash
		route.Canaries = slices.DeleteFunc(slices.Clone(route.Tasks), func(t httpproxy.Task) bool { return route.Versions[t] != j.Hash })
	}
	return route
}

// readyTasks returns those of tasks that are ready for one of the targets, each with the port of the first.
func readyTasks(tasks []api.ServiceTask, targets []api.Domain) (ready []httpproxy.Task) {
	for _, t := range tasks {
		for _, d := range targets {
			if port := domains.Target(d, t); port != 0 {
				ready = append(ready, httpproxy.Task{Node: t.Node, Attempt: t.Task, Port: port})
				break
			}
		}
	}
	return ready
}

// headersOf returns the headers that d gives its answers.
func headersOf(d api.Domain) http.Header {
	h := http.Header{}
	for _, item := range d.Headers.Items() {
		name, value, _ := strings.Cut(item, ":")
		h.Add(name, strings.TrimSpace(value))
	}
	return h
}

// versionOf returns the template hash of the named attempt at a task of j, which may be the earlier instance of its slot, or "".
func versionOf(w *world.World, j *record.Job, attempt string) string {
	id, err := api.ParseTaskID(attempt)
	a := w.AssignmentOf(j.Slot(id.Index))
	switch {
	case err != nil || a == nil:
		return ""
	case a.OldInstance != nil && a.OldInstance.Epoch == id.Epoch:
		return a.OldInstance.Hash
	}
	return a.Hash
}

// VersionStats returns the latest requests that this node has passed on, for each job and version, in any order.
func (n *Network) VersionStats() []api.VersionStats { return n.proxy.VersionStats() }

// CanaryStats returns the requests that this node has passed on for each job with canaries, in any order.
func (n *Network) CanaryStats() []api.CanaryStats { return n.proxy.CanaryStats() }
