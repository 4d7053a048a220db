package index

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// AuthJob returns the name of the job that handles forward-auth for a domain of the given project, or "" if there is none.
func (x *Index) AuthJob(project string, d api.Domain) string {
	var specs []*api.Job
	for _, j := range x.SortedJobs() {
		specs = append(specs, &j.Spec)
	}
	if service := d.AuthJob(project, specs); service != nil {
		return service.Name
	}
	return ""
}

// AuthPorts returns the ports of a login service to which the currently served domains send forward-auth requests.
func (x *Index) AuthPorts(login *record.Job) (ports []int) {
	former := record.ParsePorts(login.Spec.Labels[api.LabelFormerAuthPorts])
	for _, j := range x.SortedJobs() {
		for _, d := range j.Spec.Domains {
			if d.ForwardAuth == "" || !j.Serves(d) {
				continue
			}

			_, port, _ := d.AuthService()

			// Skip ports that the service's label marks as former ones, if the domain is in the same project.
			isChanging := j.Spec.Project() == login.Spec.Project() && slices.Contains(former, port)
			if !isChanging && !slices.Contains(ports, port) && x.AuthJob(j.Spec.Project(), d) == login.Spec.Name {
				ports = append(ports, port)
			}
		}
	}
	return ports
}
