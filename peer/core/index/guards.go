package index

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AuthJob returns the name of the job that handles forward-auth for a domain of the given project, or "" if there is none.
func (x *Index) AuthJob(project string, d api.Domain) string {
	var specs []*api.Job
	for _, job := range x.AuthCandidates(project, d) {
		specs = append(specs, &job.Spec)
	}

	if service := d.AuthJob(project, specs); service != nil {
		return service.Name
	}
	return ""
}

// AuthCandidates lists the jobs among which [Index.AuthJob] chooses.
func (x *Index) AuthCandidates(project string, d api.Domain) []*record.Job {
	name, otherProject := LoginName(d)
	jobs := x.ServicesNamed(cmp.Or(otherProject, project), name)
	if job := x.Job(name); job != nil && !job.Removed {
		jobs = append(jobs, job) // the full name of a job is valid in all projects
	}
	return jobs
}

// JobsWithLogin lists the jobs that have a domain whose forward-auth uses a name of the given service, sorted by name.
func (x *Index) JobsWithLogin(login *record.Job) (jobs []*record.Job) {
	for _, name := range ServiceNames(login) {
		jobs = append(jobs, x.Find(byLoginName, name)...)
	}
	slices.SortFunc(jobs, record.CompareJobs)
	return slices.Compact(jobs)
}

// AuthPorts returns the ports on which a login service receives forward-auth requests. It collects them from all served
// domains that the service protects.
func (x *Index) AuthPorts(login *record.Job) []int {
	formerPorts := record.ParsePorts(login.Spec.Labels[api.LabelFormerAuthPorts])

	var ports []int
	for _, job := range x.JobsWithLogin(login) {
		for _, domain := range job.Spec.Domains {
			if domain.ForwardAuth == "" || !job.Serves(domain) {
				continue
			}
			_, port, _ := domain.AuthService()
			if slices.Contains(ports, port) {
				continue
			}

			// Within its own project, skip the ports that the login service has marked as former ones.
			project := job.Spec.Project()
			if project == login.Spec.Project() && slices.Contains(formerPorts, port) {
				continue
			}

			if x.AuthJob(project, domain) == login.Spec.Name {
				ports = append(ports, port)
			}
		}
	}
	return ports
}
