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

// settleGuards gives each route of s the guards that other jobs ask for at its path, and finds the jobs that forward-auth names.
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

// inheritGuards gives r each kind of guard that it lacks, from the other job with the longest path that includes that of r. Stopped
// jobs count, and those whose routes are shadowed.
func (s *Site) inheritGuards(w *world.World, r *Route) {
	var above []api.DomainRoute
	for _, job := range s.guarding {
		if d, ok := api.MatchDomain(w.Index.Jobs[job].Spec.Domains, s.Name, r.Domain.Path); ok && job != r.Job {
			above = append(above, api.DomainRoute{Job: job, Domain: d})
		}
	}

	slices.SortStableFunc(above, func(a, b api.DomainRoute) int { return cmp.Compare(len(b.Domain.Path), len(a.Domain.Path)) })
	for _, other := range above {
		merged := r.Domain.WithGuards(other.Domain).WithGuards(r.Domain)
		if merged != r.Domain {
			r.Domain = merged
			r.GuardedBy = cmp.Or(r.GuardedBy, other.Job)
		}
	}
}

// An Exposure has the members by which clients may get to a site that is not meant for them.
type Exposure struct {
	w      *world.World
	public string // the name of a member with a public address, or ""
	old    string // the name of a member whose release knows no guards, or ""

	guarded map[string][]entrance // by job
}

// ExposureOf returns the exposure of the sites of w.
func ExposureOf(w *world.World) Exposure {
	e := Exposure{w: w, guarded: guardedEntrances(w)}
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

// IgnoresGuards reports whether n is known to run a release without guards.
func IgnoresGuards(n *world.Node) bool { return n.ReadsFormat != 0 && !n.CanRead(api.FormatFive) }

// Warnings says how clients may get to s although it is guarded, or has a private name.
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
			warn(reason.New(reason.GuardUnknown, e.old, d.Name))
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

// openPort says how other machines reach the tasks of spec past the guard of a name, or returns nil.
func openPort(spec *api.Job, name string) *reason.Reason {
	var open reason.List
	for _, p := range spec.Ports {
		ip, _ := netip.ParseAddr(p.HostIP) // it is zero for all addresses
		if record.IsTCP(p) && !ip.IsLoopback() {
			open = append(open, strconv.Itoa(p.Published))
		}
	}
	switch {
	case len(open) > 0:
		return reason.New(reason.GuardBesidePort, spec.Name, open, name)
	case spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network"):
		return reason.New(reason.GuardOnHost, spec.Name, name)
	}
	return nil
}

// whyNoLogin says why the service that r has to ask cannot let anybody in, or returns nil.
func whyNoLogin(r Route, services map[string]api.NamedService) *reason.Reason {
	_, port, _ := r.Domain.AuthService()
	if r.Runs && r.AuthJob != "" && !slices.Contains(services[r.AuthJob].Ports, port) {
		return reason.New(reason.AuthServiceDeaf, r.AuthJob, port)
	}
	return nil
}

// WhyLoginFails returns a reason if the login service of r has run for a while, and none of its tasks listens on the port of forward-auth.
// It returns nil for a service without running tasks, which has alerts of its own.
func WhyLoginFails(w *world.World, r Route) (why *reason.Reason) {
	login := w.Index.Jobs[r.AuthJob]
	if !r.Runs || login == nil || login.Spec.NetworkOf() != "" {
		return nil
	}

	_, port, _ := r.Domain.AuthService()
	for _, a := range w.Index.Slots[r.AuthJob] {
		switch {
		case a.Earlier != nil, a.State == api.Running && slices.Contains(record.ParsePorts(a.Listens), port):
			return nil
		case a.Good() && w.Now.Sub(a.StartedAt) >= record.ListenWait:
			why = reason.New(reason.LockedByAuthPort, r.Domain.Name+r.Domain.Path, r.AuthJob, port)
		}
	}
	return why
}

// ClosedPaths returns the paths of s that nobody gets, since the service that should guard them has no route there.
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
