package warnings

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// domainNames returns the names that the job has before or after the write.
func (w Write) domainNames() (names []string) {
	for _, domain := range slices.Concat(w.oldSpec().Domains, w.Next.Spec.Domains) {
		names = append(names, domain.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// distinctSpecs returns the specification of each job once. It reorders jobs.
func distinctSpecs(jobs []*record.Job) (specs []api.Job) {
	slices.SortFunc(jobs, record.CompareJobs)
	for _, job := range slices.Compact(jobs) {
		specs = append(specs, job.Spec)
	}
	return specs
}

// domainAccess returns the warnings that the write adds to those in the status of the job's domains.
func (w Write) domainAccess() []api.Warning {
	old, next := w.oldSpec(), &w.Next.Spec
	samePorts := slices.Equal(old.Ports, next.Ports) && slices.Equal(old.HostNamespaces, next.HostNamespaces) && old.Driver == next.Driver
	sameDomains := slices.Equal(old.Domains, next.Domains)
	if w.Next.Removed || len(next.Domains) == 0 || samePorts && sameDomains && !w.starts() {
		return nil
	}

	warningsIn := func(view *world.World) (warnings []api.Warning) {
		var sites []domains.Site
		for _, name := range w.domainNames() {
			if site := domains.SiteOf(view, name); site != nil {
				sites = append(sites, *site)
			}
		}

		exposure := domains.ExposureAmong(view, sites)
		for _, site := range sites {
			for _, text := range exposure.Warnings(site) {
				warnings = append(warnings, one(api.WarnDomainAccess, site.Name, text, "")...)
			}
		}
		return warnings
	}
	before := warningsIn(w.World())
	return slices.DeleteFunc(warningsIn(w.after()), func(warning api.Warning) bool { return slices.Contains(before, warning) })
}

// lostLogins warns of the domains whose login service the write ends, and of new domains that have none.
func (w Write) lostLogins() (warnings []api.Warning) {
	added := w.Next.Spec
	added.Domains = slices.DeleteFunc(slices.Clone(added.Domains), func(domain api.Domain) bool {
		return domain.ForwardAuth == "" || slices.Contains(w.oldSpec().Domains, domain)
	})
	if len(added.Domains) > 0 {
		jobs := append(loginServices(w.after(), w.Next), w.Next)
		warnings = domains.MissingLogins(added, domains.LoginUses(distinctSpecs(jobs)))
	}

	if w.Old == nil || !serves(w.Old) || w.Old.Lifecycle().Batch {
		return warnings
	}
	keepsNames := slices.Equal(index.ServiceNames(w.Old), index.ServiceNames(w.Next)) && w.Old.Spec.Project() == w.Next.Spec.Project()
	if serves(w.Next) && keepsNames {
		return warnings
	}

	runningUsersAndLogins := func(view *world.World) []api.Job {
		var jobs []*record.Job
		for _, user := range view.Index.JobsWithLogin(w.Old) {
			jobs = append(jobs, user)
			jobs = append(jobs, loginServices(view, user)...)
		}
		return distinctSpecs(slices.DeleteFunc(jobs, func(job *record.Job) bool { return !serves(job) }))
	}
	for _, use := range domains.LostLogins(runningUsersAndLogins(w.World()), runningUsersAndLogins(w.after())) {
		warnings = append(warnings, one(api.WarnLoginMissing, use.Domain.Name+use.Domain.Path, use.DescribeLoss(), "")...)
	}
	return warnings
}

func serves(job *record.Job) bool {
	return !job.Removed && !job.Stopped && !domains.HasNoTasks(job.Spec)
}

// loginServices lists the jobs that the forward-auth options of a job's domains may refer to.
func loginServices(view *world.World, job *record.Job) (logins []*record.Job) {
	for _, domain := range job.Spec.Domains {
		if domain.ForwardAuth != "" {
			logins = append(logins, view.Index.AuthCandidates(job.Spec.Project(), domain)...)
		}
	}
	return logins
}
