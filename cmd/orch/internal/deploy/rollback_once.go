package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A serviceKind says whether a rollback may start a service.
type serviceKind int

const (
	longRunning  serviceKind = iota // it is meant to keep running, or runs by a schedule
	oneTime                         // it runs once for a release, as a migration or an import does
	maybeOneTime                    // its job is gone, and its releases do not say how it has ended
)

// skipOneTime reports whether the rollback leaves s alone because it may have run once, and then says so.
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

// kindOf returns the kind of s, a service of the target release.
func (f rollbackFacts) kindOf(s api.ReleasedService) serviceKind {
	spec, target := s.Spec, f.history.target()
	isBatch := spec.Type == api.BatchJob
	switch {
	case isBatch && spec.Schedule == "", !isBatch && isAwaited(target, s):
		return oneTime
	case isBatch, len(spec.Ports)+len(spec.Domains) > 0:
		return longRunning
	}

	end := f.lastEnd(spec.Name)
	_, exists := f.jobs[spec.Name]
	switch {
	case s.End == api.ServiceCompleted, end == api.ServiceCompleted:
		return oneTime
	case exists, end != "", looksLongRunning(target, s):
		return longRunning
	}
	return maybeOneTime
}

// lastEnd returns how the named job has ended last, or "" if it runs or that is not known. The tasks of a removed job tell for as long
// as the cluster remembers it, also on nodes that note no ends in releases.
func (f rollbackFacts) lastEnd(job string) api.ServiceEnd {
	now, exists := f.jobs[job]
	tasks := f.tasks[job]
	switch {
	case exists && now.Status != nil && now.Status.State == api.JobComplete:
		return api.ServiceCompleted
	case exists && !isStopped(now):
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

// looksLongRunning reports whether the release r has settings for its service s that a one-time service would not have.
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
