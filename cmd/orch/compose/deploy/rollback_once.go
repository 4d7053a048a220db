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
		if facts.completedOnlyLater(s) {
			rp.report.Warnf("%s stays down, because a later version has exited with code 0. If it should keep running: orch rollback %s",
				s.Service.Name, s.Service.Job)
		}
		return true
	case maybeOneTime: // repeating an import could damage data, while a service that stays down cannot
		rp.report.Warnf("%s is not started, because release %d does not record whether it runs only once. To start it: orch deploy %[1]s",
			s.Service.Name, rp.plan.target.Number)
		return true
	default:
		return false
	}
}

// completedOnlyLater reports whether a service's job has completed, although nothing says that its version in the target release did.
// It may be a seed that was replaced while it ran, or a worker whose new version exits by mistake.
func (f rollbackFacts) completedOnlyLater(s api.ReleasedService) bool {
	stored := f.jobs[s.Spec.Name]
	isKnownToEnd := s.Spec.Type == api.BatchJob || s.End == api.ServiceCompleted || isMigrationIn(f.history.target(), s)
	return !isKnownToEnd && isComplete(stored) && len(stored.Differs(*s.Spec)) > 0
}

// kindOf classifies a service of the target release as long-running or one-time. It returns maybeOneTime if there is no evidence either
// way.
func (f rollbackFacts) kindOf(s api.ReleasedService) serviceKind {
	spec := s.Spec
	if spec.Type == api.BatchJob {
		if spec.Schedule == "" {
			return oneTime
		}
		return longRunning
	}

	if isMigrationIn(f.history.target(), s) {
		return oneTime // another service waits for it to complete
	}

	// A server can exit with 0 too, so one such exit does not make it a one-time service.
	alwaysCompleted := s.End == api.ServiceCompleted && f.lastFinalState(spec.Name) == api.ServiceCompleted
	isServer := len(spec.Ports) > 0 || len(spec.Domains) > 0
	if isServer && !alwaysCompleted {
		return longRunning
	}
	return f.kindFromPastRuns(s)
}

// kindFromPastRuns guesses from a service's history whether it is long-running or a one-time task, such as a migration. It
// is used when the job's settings do not tell.
func (f rollbackFacts) kindFromPastRuns(s api.ReleasedService) serviceKind {
	finalState := f.lastFinalState(s.Spec.Name)
	if s.End == api.ServiceCompleted || finalState == api.ServiceCompleted {
		return oneTime
	}

	// A job that has not completed counts as long-running if it still exists, or if it ended by being stopped.
	_, exists := f.jobs[s.Spec.Name]
	if exists || finalState != "" {
		return longRunning
	}

	if looksLongRunning(f.history.target(), s) {
		return longRunning
	}
	return maybeOneTime
}

// lastFinalState returns how the named job last ended: completed or stopped. It returns "" if the job is still running or
// the answer is unknown. It checks the job, then its tasks, and then the release history.
func (f rollbackFacts) lastFinalState(job string) api.ServiceEnd {
	if stored, exists := f.jobs[job]; exists {
		if isComplete(stored) {
			return api.ServiceCompleted
		}
		if !isStopped(stored) {
			return ""
		}
	}

	// The cluster remembers the tasks of a removed job for a while, which helps if the releases lack the final state.
	tasks := f.tasks[job]
	for _, task := range tasks {
		if task.State == api.Complete {
			return api.ServiceCompleted
		}
	}
	if len(tasks) > 0 {
		return api.ServiceStopped
	}

	for _, release := range f.history {
		version, found := findService(release.Services, job)
		if found && version.End != "" {
			return version.End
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
