// Package domains decides which job gets the requests for a name, and when which node orders its certificate. It does no I/O and reads
// no clock.
//
// # Names
//
// A name belongs to the project of its oldest job, also while that is stopped. Of the jobs of that project, the oldest that runs gets a
// path, and decides on TLS. So a name or path passes from one job to the next without a gap, in whichever order the two are written.
//
// A guard holds for its path and all below it, whichever job gets the requests. Only the job that has it, or allow=all, makes an exception.
//
// # Certificates without a lock
//
// The key of the ACME account follows from the cluster's secret, so any node answers any challenge. The nodes take turns to order, by
// rank, and store a [record.Order] before each try. In a partition both sides may order, and both certificates are good.
//
// # Terms
//
// A domain is the name, path and port that a job asks for. A site is one name with all its jobs, and a route is one path of a site. An
// order is the effort to get the next certificate, and may take several tries.
package domains

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Site is one name with the jobs that serve it.
type Site struct {
	Name    string
	Project string
	Source  api.CertificateSource
	Secret  string    // with the certificate, if that is the source
	Routes  []Route   // by path
	Runs    bool      // one of its jobs should run
	Since   time.Time // when one of its jobs was last changed
	// Notes say why other jobs with this name do not get what they ask for.
	Notes []*reason.Reason

	guarding []string // the jobs of the project that have a guard at this name
}

// A Route leads a path of a site to a job.
type Route struct {
	api.DomainRoute
	Runs bool // the job should run, or the route needs no task
	// AuthJob is the job that Domain.ForwardAuth names. If that is set and this is "", nobody gets in.
	AuthJob string
	// GuardedBy is another job from which Domain has a guard, or "".
	GuardedBy string
}

// Sites lists the sites of the cluster by name.
func Sites(w *world.World) []Site {
	var jobs []*record.Job
	for _, j := range w.Index.Jobs {
		if len(j.Spec.Domains) > 0 && !j.Removed {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, record.CompareAges)

	owners := map[string]*record.Job{}
	for _, j := range jobs {
		for _, d := range j.Spec.Domains {
			owners[d.Name] = cmp.Or(owners[d.Name], j)
		}
	}

	sites := map[string]*Site{}
	for _, running := range []bool{true, false} {
		for _, j := range jobs {
			for _, d := range j.Spec.Domains {
				if j.Serves(d) != running {
					continue
				}
				if sites[d.Name] == nil {
					sites[d.Name] = &Site{Name: d.Name, Project: owners[d.Name].Spec.Project()}
				}
				sites[d.Name].add(j, d, owners[d.Name])
			}
		}
	}

	out := make([]Site, 0, len(sites))
	for _, name := range slices.Sorted(maps.Keys(sites)) {
		slices.SortFunc(sites[name].Routes, func(a, b Route) int { return cmp.Compare(a.Domain.Path, b.Domain.Path) })
		sites[name].settleGuards(w)
		out = append(out, *sites[name])
	}
	return out
}

// add gives s the domain d of j, unless a job that was added before has its path. Owner is the oldest job with the name.
func (s *Site) add(j *record.Job, d api.Domain, owner *record.Job) {
	note := func(r *reason.Reason) {
		if j.Serves(d) {
			s.Notes = append(s.Notes, r)
		}
	}

	if cmp.Or(j.Spec.Project(), api.DefaultProject) != cmp.Or(s.Project, api.DefaultProject) {
		note(reason.New(reason.RouteForeign, j.Spec.Name, owner.Spec.Name))
		return
	}

	if d.Guarded() && !slices.Contains(s.guarding, j.Spec.Name) {
		s.guarding = append(s.guarding, j.Spec.Name)
	}
	if at := slices.IndexFunc(s.Routes, func(r Route) bool { return r.Domain.Path == d.Path }); at >= 0 {
		note(reason.New(reason.RouteShadowed, j.Spec.Name, d.Name+d.Path, s.Routes[at].Job))
		return
	}

	if len(s.Routes) == 0 {
		s.Source = d.Source()
		s.Secret = d.Cert
		s.Runs = j.Serves(d)
	} else if s.Source != d.Source() || s.Secret != d.Cert {
		note(reason.New(reason.RouteOtherTLS, j.Spec.Name, s.Routes[0].Job))
	}

	if j.UpdatedAt.After(s.Since) {
		s.Since = j.UpdatedAt
	}
	s.Routes = append(s.Routes, Route{DomainRoute: api.DomainRoute{Job: j.Spec.Name, Domain: d}, Runs: j.Serves(d)})
}

// Ports returns the ports that all nodes open for the sites, each with one of the jobs that need it.
func Ports(sites []Site) map[int]string {
	ports := map[int]string{}
	for _, s := range sites {
		for _, r := range s.Routes {
			if !r.Runs {
				continue
			}
			ports[api.HTTPPort] = cmp.Or(ports[api.HTTPPort], r.Job)
			if s.Source != api.SourceNone {
				ports[api.HTTPSPort] = cmp.Or(ports[api.HTTPSPort], r.Job)
			}
		}
	}
	return ports
}

// Target returns the port on which the task t takes the requests of d, or 0 if it takes none.
func Target(d api.Domain, t api.ServiceTask) int {
	if !t.Ready {
		return 0
	}
	return record.DomainTarget(d, 0, t.Ports)
}

// KeptPort returns the port at which tasks of j go on serving its domains without a port, or 0 if none has inherited one. It holds for all
// tasks, also for those on nodes whose release records none.
func KeptPort(w *world.World, j *record.Job) int {
	if !record.HasPortlessDomain(&j.Spec) {
		return 0
	}
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.DomainPort != 0 && slices.Contains(record.ParsePorts(a.Listens), a.DomainPort) {
			return a.DomainPort
		}
	}
	return 0
}

// portlessTargets is [Targets] for a domain d of j that names no port. The [KeptPort] comes before the lowest. While an update waits for
// a task to open the old port, the lowest is left out: it may be one that is not meant for clients.
func portlessTargets(w *world.World, j *record.Job, d api.Domain) []api.Domain {
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.DefersDomainPort() {
			return []api.Domain{{Port: api.HTTPPort}, {Port: a.DomainPort}}
		}
	}
	return []api.Domain{{Port: api.HTTPPort}, {Port: KeptPort(w, j)}, d}
}

// Targets returns the domains by which requests of the route r find the port of each task, of which the first with a [Target] counts: that
// of r, and during an update that has changed the port also the one before, on which the old tasks listen.
func Targets(w *world.World, r Route) []api.Domain {
	out := []api.Domain{r.Domain}
	j := w.Index.Jobs[r.Job]
	if r.Domain.Port == 0 {
		out = portlessTargets(w, j, r.Domain)
	}

	if j.Previous == nil || j.Previous.Template == j.Hash {
		return out
	}

	at := slices.IndexFunc(j.Previous.Domains, func(d api.Domain) bool { return d.Name == r.Domain.Name && d.Path == r.Domain.Path })
	if at < 0 || j.Previous.Domains[at].Port == r.Domain.Port {
		return out
	}

	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && (a.Hash != j.Hash || a.Earlier != nil && a.Earlier.Hash != j.Hash) {
			return append(out, j.Previous.Domains[at])
		}
	}
	return out
}
