package mesh

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// A table holds the cluster's services, as the calls of [Mesh.Update] have described them. It is
// immutable, and the zero value is empty.
type table struct {
	directory
	hosts    directory                 // see plan.hosts
	ingress  index.Map[[]api.Port]     // by job, for the jobs that have ingress ports
	closing  map[servicePort]time.Time // when each port lost its last ready task
	opened   map[servicePort]time.Time // when each port was opened that may be a passive one
	projects map[string]bool           // the projects with tasks on this node
	roster   Roster
}

// with returns the table after some services have changed. A nil service is removed.
func (t *table) with(changed map[string]*api.NamedService, projects []string, now time.Time) *table {
	next := *t
	next.closing = t.closingAfter(changed, now)
	next.opened = t.openedAfter(changed, now)
	for job, s := range changed {
		next.set(job, s)
		next.hosts.set(job, hostOf(s))
		if s != nil && len(s.Ingress) > 0 {
			next.ingress.Set(job, s.Ingress)
		} else {
			next.ingress.Delete(job)
		}
	}

	next.projects = make(map[string]bool, len(projects))
	for _, project := range projects {
		next.projects[projectOf(project)] = true
	}
	return &next
}

// hostOf returns a copy of the service whose only name is the host name of its tasks. It returns nil
// if there is no service, or no host name with a dot.
func hostOf(s *api.NamedService) *api.NamedService {
	if s == nil || s.Hostname == "" {
		return nil
	}

	host := *s
	host.Name = strings.ToLower(s.Hostname)
	host.Aliases = nil
	return &host
}

// existingOwners reports which of the services and tasks in the address book still exist.
func (t *table) existingOwners(b *addressBook) (jobs, slots map[string]bool) {
	jobs = make(map[string]bool, len(b.Services))
	for job := range b.Services {
		jobs[job] = t.jobs.Get(job) != nil
	}

	slots = make(map[string]bool, len(b.Tasks))
	for s := range t.withTaskAddresses(b) {
		for _, task := range s.Tasks {
			slot := slotOf(task.Task)
			slots[slot] = b.Tasks[slot] != nil
			slots[slot+readyOnly] = b.Tasks[slot+readyOnly] != nil
		}
	}
	return jobs, slots
}

// withTaskAddresses returns the services that have a task in the address book.
func (d directory) withTaskAddresses(b *addressBook) map[*api.NamedService]bool {
	services := map[*api.NamedService]bool{}
	for slot := range b.Tasks {
		job, _, _ := strings.Cut(slot, ".")
		if s := d.jobs.Get(job); s != nil {
			services[s] = true
		}
	}
	return services
}
