// Package domains decides which job receives the requests for a domain name, and when and on which node its certificate is ordered. It does
// no I/O and reads no clock.
//
// # Names
//
// A name belongs to the project of the oldest job that uses it, even while that job is stopped. Within the project, the oldest running job
// gets each path and determines the TLS settings. A name or path therefore passes from one job to the next without a gap, regardless of the
// order in which the two jobs are written.
//
// A guard (an access rule) applies to its path and everything below it, whichever job receives the requests. Only the job that set the
// guard, or allow=all, can make an exception.
//
// # Certificates without a lock
//
// The ACME account key is derived from the cluster secret, so any node can answer any challenge. The nodes take turns ordering, by rank,
// and store a [record.Order] before each attempt. During a partition both sides may order, and both certificates are valid.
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

// A Site is one domain name together with the jobs that serve it.
type Site struct {
	Name    string
	Project string
	Source  api.CertificateSource
	Secret  string    // the secret that holds the certificate, if the source is a secret
	Routes  []Route   // sorted by path
	Runs    bool      // one of its jobs should run
	Since   time.Time // when one of its jobs was last changed
	// Notes explain why the settings of other jobs for this name were not applied.
	Notes []*reason.Reason

	guarding []string // the jobs of the project that have a guard at this name
}

// A Route maps one path of a site to a job.
type Route struct {
	api.DomainRoute
	Runs bool // the job should run, or the route needs no task
	// AuthJob is the job that Domain.ForwardAuth refers to. If ForwardAuth is set and AuthJob is empty, all requests are denied.
	AuthJob string
	// GuardedBy is the job from which this route inherits an access rule, or "".
	GuardedBy string
}

// Sites builds the cluster's sites from the domains of all jobs, and returns them sorted by name.
func Sites(w *world.World) []Site {
	var jobs []*record.Job
	for _, j := range w.Index.Jobs {
		if len(j.Spec.Domains) > 0 && !j.Removed {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, record.CompareAges)

	// The oldest job that uses a name determines which project owns it.
	owners := map[string]*record.Job{}
	for _, j := range jobs {
		for _, d := range j.Spec.Domains {
			owners[d.Name] = cmp.Or(owners[d.Name], j)
		}
	}

	// The first job added gets a contested path, so add running jobs before stopped ones, and older jobs first.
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

// add adds a route to the site for one of the job's domains. The route is rejected if the job belongs to a different project or an earlier
// job already has the path. Conflicts of running jobs are recorded in the site's notes. The owner is the oldest job that uses the site's
// name.
func (s *Site) add(j *record.Job, domain api.Domain, owner *record.Job) {
	noteConflict := func(r *reason.Reason) {
		if j.Serves(domain) {
			s.Notes = append(s.Notes, r)
		}
	}

	if cmp.Or(j.Spec.Project(), api.DefaultProject) != cmp.Or(s.Project, api.DefaultProject) {
		noteConflict(reason.New(reason.RouteForeign, j.Spec.Name, owner.Spec.Name))
		return
	}

	// Record the job's access rules first, because they apply even if another job has the path.
	if domain.Guarded() && !slices.Contains(s.guarding, j.Spec.Name) {
		s.guarding = append(s.guarding, j.Spec.Name)
	}
	if at := slices.IndexFunc(s.Routes, func(r Route) bool { return r.Domain.Path == domain.Path }); at >= 0 {
		noteConflict(reason.New(reason.RouteShadowed, j.Spec.Name, domain.Name+domain.Path, s.Routes[at].Job))
		return
	}

	// The first route determines the TLS settings of the whole site.
	if len(s.Routes) == 0 {
		s.Source = domain.Source()
		s.Secret = domain.Cert
		s.Runs = j.Serves(domain)
	} else if s.Source != domain.Source() || s.Secret != domain.Cert {
		noteConflict(reason.New(reason.RouteOtherTLS, j.Spec.Name, s.Routes[0].Job))
	}

	if j.UpdatedAt.After(s.Since) {
		s.Since = j.UpdatedAt
	}
	s.Routes = append(s.Routes, Route{DomainRoute: api.DomainRoute{Job: j.Spec.Name, Domain: domain}, Runs: j.Serves(domain)})
}

// Ports returns the ports that every node must open for the sites, each mapped to one of the jobs that need it.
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

// Target returns the port on which the task accepts requests for the domain, or 0 if it accepts none.
func Target(d api.Domain, t api.ServiceTask) int {
	if !t.Ready {
		return 0
	}
	return record.DomainTarget(d, 0, t.Ports)
}

// InheritedPort returns the port that the job's tasks inherited from their predecessors for domains that specify no port. It returns 0 if
// no task listens on an inherited port. The result applies to all of the job's tasks, including tasks on nodes whose release does not
// record the port.
func InheritedPort(w *world.World, j *record.Job) int {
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

// portlessTargets returns the candidate task ports for a domain that specifies no port, in the form used by [Targets]. The order of
// preference is port 80, the inherited port (see [InheritedPort]), and the task's lowest open port, which the domain itself stands for.
func portlessTargets(w *world.World, j *record.Job, d api.Domain) []api.Domain {
	// While an update waits for a task to open the old port, omit the lowest port, which may not be meant for clients.
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && a.DefersDomainPort() {
			return []api.Domain{{Port: api.HTTPPort}, {Port: a.DomainPort}}
		}
	}
	return []api.Domain{{Port: api.HTTPPort}, {Port: InheritedPort(w, j)}, d}
}

// Targets returns the candidate task ports for a route, expressed as domains in order of preference. For each task, the first candidate
// with a nonzero [Target] is used. During an update that changes the port, the previous version's domain is included, because the old tasks
// still listen on the old port.
func Targets(w *world.World, r Route) []api.Domain {
	out := []api.Domain{r.Domain}
	j := w.Index.Jobs[r.Job]
	if r.Domain.Port == 0 {
		out = portlessTargets(w, j, r.Domain)
	}

	if j.Previous == nil || j.Previous.Template == j.Hash {
		return out
	}

	// Check whether the previous version served the same name and path on a different port.
	at := slices.IndexFunc(j.Previous.Domains, func(d api.Domain) bool { return d.Name == r.Domain.Name && d.Path == r.Domain.Path })
	if at < 0 || j.Previous.Domains[at].Port == r.Domain.Port {
		return out
	}

	// The old port is needed only while a task of an older version remains.
	for i := range w.Wanted(j) {
		if a := w.Slots(j.Slot(i)); a != nil && (a.Hash != j.Hash || a.Earlier != nil && a.Earlier.Hash != j.Hash) {
			return append(out, j.Previous.Domains[at])
		}
	}
	return out
}
