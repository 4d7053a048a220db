package domains

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// settleGuards finalizes the access rules of the site's routes. Each route inherits the rules that other jobs set for its path, unless it
// has allow=all, and its forward-auth service is resolved to a job.
func (s *Site) settleGuards(w *world.World) {
	for i := range s.Routes {
		r := &s.Routes[i]
		if r.Domain.Allow != api.AllowAll {
			s.inheritGuards(w, r)
		}
		if r.Domain.ForwardAuth != "" {
			r.AuthJob = w.Index.AuthJob(s.Project, r.Domain)
		}
	}
}

// inheritGuards fills in each kind of access rule that the route lacks from other jobs whose paths contain the route's path. The longest
// path takes precedence. Rules are also inherited from stopped jobs and from shadowed routes.
func (s *Site) inheritGuards(w *world.World, r *Route) {
	var enclosing []api.DomainRoute
	for _, job := range s.guarding {
		if d, ok := api.MatchDomain(w.Index.Jobs[job].Spec.Domains, s.Name, r.Domain.Path); ok && job != r.Job {
			enclosing = append(enclosing, api.DomainRoute{Job: job, Domain: d})
		}
	}

	slices.SortStableFunc(enclosing, func(a, b api.DomainRoute) int { return cmp.Compare(len(b.Domain.Path), len(a.Domain.Path)) })
	for _, other := range enclosing {
		// Apply the route's own rules last, so that they override the inherited ones.
		merged := r.Domain.WithGuards(other.Domain).WithGuards(r.Domain)
		if merged != r.Domain {
			r.Domain = merged
			r.GuardedBy = cmp.Or(r.GuardedBy, other.Job)
		}
	}
}

// An Exposure holds the facts needed to warn about unintended ways for clients to reach a site.
type Exposure struct {
	w      *world.World
	public string // the name of a member with a public address, or ""
	old    string // the name of a member whose release does not support access rules, or ""

	guarded map[string][]backendRoute // by job
}

// ExposureOf gathers the cluster-wide facts for [Exposure.Warnings]: the routes with access rules, a member with a public address, and a
// member too old to support access rules. If several members qualify, it picks the first by name.
func ExposureOf(w *world.World) Exposure {
	e := Exposure{w: w, guarded: guardedRoutes(w)}
	private := api.Domain{Allow: api.AllowPrivate}.AllowedNetworks()
	for id, n := range w.Nodes {
		if !n.IsMember() {
			continue
		}

		name := cmp.Or(w.NameOf(id), id.Short())
		address, _ := netip.ParseAddrPort(n.GossipAddress()) // it is zero after an error
		ip := address.Addr().Unmap()
		if ip.IsGlobalUnicast() && !slices.ContainsFunc(private, func(p netip.Prefix) bool { return p.Contains(ip) }) {
			e.public = min(cmp.Or(e.public, name), name)
		}
		if IgnoresGuards(n) {
			e.old = min(cmp.Or(e.old, name), name)
		}
	}
	return e
}

// IgnoresGuards reports whether the node is known to run a release that does not support access rules.
func IgnoresGuards(n *world.Node) bool { return n.ReadsFormat != 0 && !n.CanRead(api.FormatFive) }

// Warnings lists the ways in which clients may reach the site despite its access rules or its private name. It also points out rules that a
// route inherits from another job.
func (e Exposure) Warnings(s Site) (all []string) {
	warn := func(r *reason.Reason) {
		if r != nil && !slices.Contains(all, r.String()) {
			all = append(all, r.String())
		}
	}

	for _, r := range s.Routes {
		d := r.Domain
		if !r.Runs || d.Redirects() {
			continue
		}

		warn(e.bypass(s, r))
		if !d.Guarded() {
			if e.public != "" && d.Allow != api.AllowAll && isPrivateName(d.Name) {
				warn(reason.New(reason.PrivateNameOpen, d.Name+d.Path, e.public))
			}
			continue
		}

		if r.GuardedBy != "" {
			warn(reason.New(reason.GuardInherited, d.Name+d.Path, r.Job, r.GuardedBy))
		}
		if e.old != "" {
			warn(reason.New(reason.GuardUnsupported, e.old, d.Name))
		}
		if d.ReachesTasks() {
			warn(openPort(&e.w.Index.Jobs[r.Job].Spec, d.Name))
		}
	}
	return all
}

// isPrivateName reports whether name cannot be in the public DNS.
func isPrivateName(name string) bool {
	return api.Domain{Name: name}.Source() == api.SourceCluster || !strings.Contains(name, ".") || strings.HasSuffix(name, ".local")
}

// openPort returns a warning if other hosts can bypass the named domain's access rules by connecting to the job's tasks directly, through a
// published TCP port or the host network. Otherwise it returns nil.
func openPort(spec *api.Job, name string) *reason.Reason {
	var open reason.List
	for _, p := range spec.Ports {
		ip, _ := netip.ParseAddr(p.HostIP) // zero if the port is bound to all addresses
		if record.IsTCP(p) && !ip.IsLoopback() {
			open = append(open, strconv.Itoa(p.Published))
		}
	}

	switch {
	case len(open) > 0:
		return reason.New(reason.GuardBypassedByPort, spec.Name, open, name)
	case spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network"):
		return reason.New(reason.GuardBypassedByHostNetwork, spec.Name, name)
	}
	return nil
}

// whyNoLogin returns a reason if the route's forward-auth service has no ready task on the configured port, so that nobody can log in.
// Otherwise it returns nil.
func whyNoLogin(r Route, services map[string]api.NamedService) *reason.Reason {
	_, port, _ := r.Domain.AuthService()
	if r.Runs && r.AuthJob != "" && !slices.Contains(services[r.AuthJob].Ports, port) {
		return reason.New(reason.AuthServiceNotListening, r.AuthJob, port)
	}
	return nil
}

// WhyLoginFails returns a reason if the route's login service has been running for a while but none of its tasks listens on the
// forward-auth port. It returns nil for a service without running tasks, which has its own alerts.
func WhyLoginFails(w *world.World, r Route) (why *reason.Reason) {
	login := w.Index.Jobs[r.AuthJob]
	if !r.Runs || login == nil || login.Spec.NetworkOf() != "" {
		return nil
	}

	_, port, _ := r.Domain.AuthService()
	for _, a := range w.Index.Slots[r.AuthJob] {
		switch {
		case a.Earlier != nil, a.State == api.Running && slices.Contains(record.ParsePorts(a.Listens), port):
			// This task listens on the port, or its previous instance may still be serving.
			return nil
		case a.Good() && w.Now.Sub(a.StartedAt) >= record.ListenWait:
			why = reason.New(reason.LockedByAuthPort, r.Domain.Name+r.Domain.Path, r.AuthJob, port)
		}
	}
	return why
}

// ClosedPaths returns the site's paths that are closed to all clients, because the service that should protect them has no route for them.
func (s Site) ClosedPaths(w *world.World) (closed []api.DomainRoute) {
	for _, r := range s.Routes {
		for _, d := range w.Index.Jobs[r.Job].Spec.GuardedPaths() {
			hasRoute := slices.ContainsFunc(s.Routes, func(o Route) bool { return o.Domain.Path == d.Path })
			if d.Name == s.Name && !hasRoute {
				closed = append(closed, api.DomainRoute{Job: r.Job, Domain: d})
			}
		}
	}
	return closed
}
