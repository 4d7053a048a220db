package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A serviceKind classifies a service to determine whether a rollback may start it.
type serviceKind int

const (
	longRunning  serviceKind = iota // runs continuously or on a schedule
	oneTime                         // runs once per release, like a migration or an import
	maybeOneTime                    // unknown: the job was removed, and no release records whether it completed
)

// skipOneTime reports whether the rollback must skip the service because it is, or may be, a one-time task such as a migration. It tells
// the user about a skipped service, and records known one-time tasks in rp.migrations.
func (rp *rollbackPlanner) skipOneTime(s api.ReleasedService, facts rollbackFacts) bool {
	switch facts.kindOf(s) {
	case oneTime:
		rp.migrations = append(rp.migrations, s.Service.Job)
		rp.report.Notef("%s is not run again, and its changes to data are not undone", s.Service.Name)
	case maybeOneTime: // repeating an import could damage data, while a service that stays down cannot
		rp.report.Warnf("%s is not started, because release %d does not record whether it runs only once. To start it: orch deploy %[1]s",
			s.Service.Name, rp.plan.target.Number)
	default:
		return false
	}
	return true
}

// kindOf classifies a service of the target release as long-running or one-time. It returns maybeOneTime if there is no evidence either
// way.
func (f rollbackFacts) kindOf(s api.ReleasedService) serviceKind {
	spec, target := s.Spec, f.history.target()
	isBatch := spec.Type == api.BatchJob
	switch {
	case isBatch && spec.Schedule == "", !isBatch && isAwaited(target, s):
		return oneTime
	case isBatch, len(spec.Ports)+len(spec.Domains) > 0:
		return longRunning
	}

	// The specification is inconclusive, so check whether the service has run to completion.
	end := f.lastFinalState(spec.Name)
	_, exists := f.jobs[spec.Name]
	switch {
	case s.End == api.ServiceCompleted, end == api.ServiceCompleted:
		return oneTime
	case exists, end != "", looksLongRunning(target, s):
		return longRunning
	}
	return maybeOneTime
}

// lastFinalState returns whether the named job last completed or was stopped, or "" if it is still running or the answer is unknown. It
// checks the job, then its tasks, and then the release history. The cluster remembers the tasks of a removed job for a while, which helps
// on nodes that do not record this information in releases.
func (f rollbackFacts) lastFinalState(job string) api.ServiceEnd {
	stored, exists := f.jobs[job]
	tasks := f.tasks[job]
	switch {
	case exists && stored.Status != nil && stored.Status.State == api.JobComplete:
		return api.ServiceCompleted
	case exists && !isStopped(stored):
		return ""
	case slices.ContainsFunc(tasks, func(t api.Task) bool { return t.State == api.Complete }):
		return api.ServiceCompleted
	case len(tasks) > 0:
		return api.ServiceStopped
	}

	for _, r := range f.history {
		if i := indexOfJob(r.Services, job); i >= 0 && r.Services[i].End != "" {
			return r.Services[i].End
		}
	}
	return ""
}

// looksLongRunning reports whether the service has settings that a one-time task would not have: the restart policy "always", several
// replicas, a health check, or another service in the release that waits for it to become healthy.
func looksLongRunning(r api.ProjectRelease, s api.ReleasedService) bool {
	spec := s.Spec
	hasHealthCheck := !spec.Healthcheck.IsZero() && !spec.Healthcheck.Disable
	if spec.Restart.Policy == "always" || spec.Replicas > 1 || hasHealthCheck {
		return true
	}
	return slices.ContainsFunc(r.Services, func(o api.ReleasedService) bool {
		return o.Service.DependsOn[s.Service.Name] == compose.Healthy
	})
}
