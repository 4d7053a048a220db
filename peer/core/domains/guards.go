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

// resolveGuards finalizes the access rules of the site's routes. Each route inherits the rules that other jobs set for its path, unless it
// has allow=all, and its forward-auth service is resolved to a job.
func (s *Site) resolveGuards(w *world.World) {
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

// inheritGuards gives a route the access rules of its parent paths, so that /admin/api is protected like /admin. The
// route's own rules take precedence.
func (s *Site) inheritGuards(w *world.World, route *Route) {
	for _, enclosing := range s.enclosingRoutes(w, route) {
		// Apply the route's own rules last, so that they override the inherited ones.
		inherited := route.Domain.WithGuards(enclosing.Domain)
		merged := inherited.WithGuards(route.Domain)
		if merged == route.Domain {
			continue // nothing new to inherit
		}

		route.Domain = merged
		if route.GuardedBy == "" {
			route.GuardedBy = enclosing.Job
		}
	}
}

// enclosingRoutes returns the routes from which this route may inherit access rules: those of other jobs for the same path
// or a parent path. The longest path comes first. Routes count even if their job is stopped or another job serves their
// path.
func (s *Site) enclosingRoutes(w *world.World, route *Route) []api.DomainRoute {
	var enclosing []api.DomainRoute
	for _, name := range s.guardingJobs {
		if name == route.Job {
			continue
		}
		job := w.Index.Job(name)
		if domain, ok := api.MatchDomain(job.Spec.Domains, s.Name, route.Domain.Path); ok {
			enclosing = append(enclosing, api.DomainRoute{Job: name, Domain: domain})
		}
	}

	slices.SortStableFunc(enclosing, func(a, b api.DomainRoute) int {
		return cmp.Compare(len(b.Domain.Path), len(a.Domain.Path))
	})
	return enclosing
}

// An Exposure holds the facts needed to warn about unintended ways for clients to reach a site.
type Exposure struct {
	w            *world.World
	publicNode   string // the name of a member with a public address, or ""
	outdatedNode string // the name of a member whose release does not support access rules, or ""

	guarded map[string][]backendRoute // by job
}

// ExposureOf gathers the cluster-wide facts for [Exposure.Warnings].
func ExposureOf(w *world.World) Exposure { return ExposureAmong(w, Sites(w)) }

// ExposureAmong is like [ExposureOf], but is complete only for the jobs that have no other sites than these.
func ExposureAmong(w *world.World, sites []Site) Exposure {
	return Exposure{
		w:            w,
		guarded:      guardedRoutes(w, sites),
		publicNode:   firstMemberName(w, (*world.Node).HasPublicAddress),
		outdatedNode: firstMemberName(w, IgnoresGuards),
	}
}

// firstMemberName returns the alphabetically first name among the members that match, or "".
func firstMemberName(w *world.World, matches func(*world.Node) bool) string {
	first := ""
	for id, node := range w.Nodes {
		if !node.IsMember() || !matches(node) {
			continue
		}

		name := cmp.Or(w.NameOf(id), id.Short())
		if first == "" || name < first {
			first = name
		}
	}
	return first
}

// IgnoresGuards reports whether the node is known to run a release that does not support access rules.
func IgnoresGuards(n *world.Node) bool { return n.ReadsFormat != 0 && !n.CanRead(api.FormatFive) }

// Warnings lists the ways in which clients may reach the site despite its access rules or its private name. It also points out rules that a
// route inherits from another job.
func (e Exposure) Warnings(site Site) []string {
	var warnings []string
	for _, route := range site.Routes {
		if !route.Runs || route.Domain.Redirects() {
			continue
		}
		for _, warning := range e.routeWarnings(site, route) {
			if text := warning.String(); !slices.Contains(warnings, text) {
				warnings = append(warnings, text)
			}
		}
	}
	return warnings
}

// routeWarnings returns the warnings for one route of the site.
func (e Exposure) routeWarnings(site Site, route Route) []*reason.Reason {
	var warnings []*reason.Reason
	if warning := e.bypassWarning(site, route); warning != nil {
		warnings = append(warnings, warning)
	}

	domain := route.Domain
	if domain.Guarded() {
		return append(warnings, e.guardWarnings(route)...)
	}

	isMeantPrivate := domain.Allow != api.AllowAll && isPrivateName(domain.Name)
	if isMeantPrivate && e.publicNode != "" {
		warnings = append(warnings, reason.New(reason.PrivateNameOpen, domain.Name+domain.Path, e.publicNode))
	}
	return warnings
}

// guardWarnings returns the warnings for a route that has access rules: the rules are inherited, a node does not
// support them, or the tasks can be reached directly.
func (e Exposure) guardWarnings(route Route) []*reason.Reason {
	domain := route.Domain

	var warnings []*reason.Reason
	if route.GuardedBy != "" {
		warnings = append(warnings, reason.New(reason.GuardInherited, domain.Name+domain.Path, route.Job, route.GuardedBy))
	}
	if e.outdatedNode != "" {
		warnings = append(warnings, reason.New(reason.GuardUnsupported, e.outdatedNode, domain.Name))
	}
	if domain.ReachesTasks() {
		job := e.w.Index.Job(route.Job)
		if warning := directAccessWarning(&job.Spec, domain.Name); warning != nil {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// isPrivateName reports whether name cannot be in the public DNS.
func isPrivateName(name string) bool {
	return api.Domain{Name: name}.Source() == api.SourceCluster || !strings.Contains(name, ".") || strings.HasSuffix(name, ".local")
}

// directAccessWarning returns a warning if other hosts can bypass the named domain's access rules by connecting to the
// job's tasks directly, through a published TCP port or the host network. Otherwise it returns nil.
func directAccessWarning(spec *api.Job, domainName string) *reason.Reason {
	var openPorts reason.List
	for _, port := range spec.Ports {
		ip, _ := netip.ParseAddr(port.HostIP) // zero if the port is bound to all addresses
		if record.IsTCP(port) && !ip.IsLoopback() {
			openPorts = append(openPorts, strconv.Itoa(port.Published))
		}
	}
	if len(openPorts) > 0 {
		return reason.New(reason.GuardBypassedByPort, spec.Name, openPorts, domainName)
	}

	usesHostNetwork := spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network")
	if usesHostNetwork {
		return reason.New(reason.GuardBypassedByHostNetwork, spec.Name, domainName)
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

// WhyLoginFails detects a wrong forward-auth port: the route's login service has been running for a while, but no task
// listens on that port. Otherwise it returns nil. A service without running tasks has its own alerts.
func WhyLoginFails(w *world.World, route Route) *reason.Reason {
	login := w.Index.Job(route.AuthJob)
	if !route.Runs || login == nil {
		return nil
	}
	if login.Spec.NetworkOf() != "" {
		return nil // a sidecar has no network namespace of its own
	}

	_, port, _ := route.Domain.AuthService()
	tasks := w.Index.Slots.Get(route.AuthJob)
	for _, task := range tasks {
		if mayServePort(task, port) {
			return nil
		}
	}

	for _, task := range tasks {
		if task.Good() && w.Now.Sub(task.StartedAt) >= record.ListenWait {
			if w.Node(task.Owner()).LacksNetworkFor(&login.Spec) {
				return reason.New(reason.LoginLacksNetwork, route.Domain.Name+route.Domain.Path, route.AuthJob, w.NameOf(task.Owner()))
			}
			return reason.New(reason.LockedByAuthPort, route.Domain.Name+route.Domain.Path, route.AuthJob, port)
		}
	}
	return nil
}

// mayServePort reports whether the task listens on the port, or has a previous instance that may still be serving.
func mayServePort(task *record.Assignment, port int) bool {
	if task.OldInstance != nil {
		return true
	}
	return task.State == api.Running && listensOn(task, port)
}

// listensOn reports whether the task's record lists the port as open.
func listensOn(task *record.Assignment, port int) bool {
	return slices.Contains(record.ParsePorts(task.OpenPorts), port)
}

// ClosedPaths returns the site's paths that must reject all clients. A job expects these paths to have access rules, but
// no route provides them.
func (s Site) ClosedPaths(w *world.World) []api.DomainRoute {
	var closed []api.DomainRoute
	for _, route := range s.Routes {
		job := w.Index.Job(route.Job)
		for _, guarded := range job.Spec.GuardedPaths() {
			// Without a route of its own, the path would be served by a broader route that lacks its access rules.
			if guarded.Name == s.Name && s.routeAt(guarded.Path) == nil {
				closed = append(closed, api.DomainRoute{Job: route.Job, Domain: guarded})
			}
		}
	}
	return closed
}
