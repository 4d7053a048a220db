package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// warnOfDowntime warns when a web service with several replicas first gets data. Its owner expects updates without downtime.
func (d *command) warnOfDowntime() {
	for _, s := range d.plan.Services {
		old := d.jobs[s.Job.Name]
		isPublic := len(s.Job.Domains) > 0 || slices.ContainsFunc(s.Job.Ports, api.Port.Ingress)
		wasWarned := old.Replicas > 1 && old.Writes()
		data := sharedData(s.Job)
		if !isPublic || s.Job.Replicas < 2 || wasWarned || data == "" {
			continue
		}

		d.say("warning: all replicas of %s run on one node, because they write to %s. Expect downtime if that node fails. "+
			"To avoid it, use object storage or an NFS volume", s.Name, data)

		stopsService := func(step compose.Service) bool { return step.StepOf == s.Name && step.Job.BothWrite(s.Job) != "" }
		if slices.ContainsFunc(d.plan.Services, stopsService) {
			d.say("warning: each deploy causes downtime, because %s stops while its pre_start can write to %s. "+
				"To avoid it, mount that with :ro in the step", s.Name, data)
		}
	}
}

// sharedData returns a written volume that binds all tasks of job to one node, or "".
func sharedData(job api.Job) string {
	for _, name := range job.BindingVolumes(0) {
		if job.WritesVolume(name) && slices.Contains(job.BindingVolumes(1), name) {
			return name
		}
	}
	return ""
}
