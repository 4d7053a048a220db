package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A Summary is the last event of an operation that created or promoted a release. It is sent even after a failure or an interruption.
type Summary struct {
	Project        string
	Newest         api.ProjectRelease
	Current        int // the number of the last good release, or 0
	RollbackTarget int // the number of the release to which a rollback would return, or 0

	Unaffected bool           // the newest release failed, but all its services still run the last good release
	Groups     []ServiceGroup // the services of the newest release, by the release that they run
	KeptImages KeptImages

	ReplacedMounts []ReplacedMount // the data that this deploy has unmounted, and a rollback would not mount again
	Restores       []string        // the commands that restore the anonymous volumes that this deploy has deleted
}

// A ServiceGroup lists the services that run the same release.
type ServiceGroup struct {
	Release  int // 0 for the services that run none
	Services []ServiceState
}

// A ServiceState is a service in a [ServiceGroup].
type ServiceState struct {
	Name   string
	Caveat Caveat
}

// A Caveat explains why a service is not fully running its release. It is empty if the service is.
type Caveat string

// The caveats.
const (
	CaveatStopped  Caveat = "stopped"
	CaveatPending  Caveat = "pending"
	CaveatStarting Caveat = "health: starting"
	CaveatFailed   Caveat = "failed"
	CaveatCanaries Caveat = "canaries only"
)

// KeptImages lists the services whose images a rollback did not change, because an older image may be unable to read their data.
type KeptImages struct {
	Services []string
	Command  string // the command that rolls back these images too
}

// summarize sends the [Summary] to the observer, even after Ctrl-C. It does nothing if the operation has not loaded the release history.
func (rl *releaseLog) summarize(ctx context.Context, c console.Client) {
	if len(rl.history) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	jobs, err := c.Jobs(ctx)
	if err != nil {
		rl.report.Warnf("cannot determine which services are stopped: %v", err)
	}

	goodReleaseStillRuns := err == nil && unaffectedRelease(rl.history, jobs) != nil
	summary := Summary{
		Project:        rl.plan.Project,
		Newest:         rl.history[0],
		RollbackTarget: defaultRollbackTarget(rl.history),
		Unaffected:     goodReleaseStillRuns,
		Groups:         groupByRelease(rl.history, caveatsOf(ctx, c, rl.history[0], jobs)),
		KeptImages:     rl.keptImages,
		Restores:       rl.plan.restores,
	}
	if current := currentRelease(rl.history); current != nil {
		summary.Current = current.Number
	}

	// A release with the same result as the last good one is no rollback, and leaves nothing to undo.
	if summary.Newest.Repeat {
		summary.Newest.BackTo, summary.RollbackTarget = 0, 0
	}

	if len(summary.KeptImages.Services) == 0 && summary.RollbackTarget != 0 {
		summary.KeptImages = blockedImages(summary, jobs)
	}

	// A rollback does restore the mounts that a failed release has changed.
	if rl.plan.purpose != toRollBack && summary.Newest.State != api.ReleaseFailed {
		summary.ReplacedMounts = rl.findReplacedMounts(ctx, c)
	}
	rl.observer.Observe(summary)
}

// blockedImages returns the services of the newest release whose update has paused because of their data. A plain rollback would keep
// their images.
func blockedImages(summary Summary, jobs []api.Job) (kept KeptImages) {
	for _, job := range jobs {
		s, isReleased := findService(summary.Newest.Services, job.Name)
		if isReleased && job.Status != nil && job.Status.RollbackBlocked != "" {
			kept.Services = append(kept.Services, s.Service.Name)
		}
	}
	if len(kept.Services) > 0 {
		kept.Command = withImageCommand(summary.Project, summary.RollbackTarget, kept.Services)
	}
	return kept
}

// groupByRelease groups the services of the newest release by the release that they actually run. The releases must be
// ordered newest first. Services that run no release form a final group with the number 0.
func groupByRelease(releases []api.ProjectRelease, caveats map[string]Caveat) []ServiceGroup {
	groups := []ServiceGroup{}
	remaining := releases[0].Services
	for _, release := range releases {
		// A service whose version is part of several releases is listed only under the newest.
		active, others := splitByActive(remaining, release)
		remaining = others
		if len(active) == 0 {
			continue
		}

		states := statesOf(active, caveats)
		slices.SortFunc(states, func(a, b ServiceState) int { return cmp.Compare(a.Name, b.Name) })
		groups = append(groups, ServiceGroup{Release: release.Number, Services: states})
	}

	if len(remaining) > 0 {
		groups = append(groups, ServiceGroup{Services: statesOf(remaining, caveats)})
	}
	return groups
}

// splitByActive splits the services into those that currently run the given release, and all others. The active ones
// are returned as that release recorded them.
func splitByActive(services []api.ReleasedService, release api.ProjectRelease) (active, others []api.ReleasedService) {
	for _, s := range services {
		released, found := findService(release.Services, s.Service.Job)
		if found && released.Active {
			active = append(active, released)
		} else {
			others = append(others, s)
		}
	}
	return active, others
}

// statesOf returns the name and caveat of each service.
func statesOf(services []api.ReleasedService, caveats map[string]Caveat) []ServiceState {
	var states []ServiceState
	for _, s := range services {
		states = append(states, ServiceState{Name: s.Service.Name, Caveat: caveats[s.Service.Job]})
	}
	return states
}

// caveatsOf returns the caveats of a release's services, by job.
func caveatsOf(ctx context.Context, c console.Client, release api.ProjectRelease, jobs []api.Job) map[string]Caveat {
	caveats := map[string]Caveat{}
	for _, s := range release.Services {
		job := s.Service.Job
		caveats[job] = caveatOf(job, jobs)
		if caveats[job] == CaveatPending && allTasksRun(ctx, c, job) {
			caveats[job] = CaveatStarting
		}
	}
	return caveats
}

// allTasksRun reports whether the job's tasks are known to run. Its status counts them as pending until their first health check passes.
func allTasksRun(ctx context.Context, c console.Client, job string) bool {
	tasks, err := c.Tasks(ctx, api.TaskFilter{Job: job})
	isDown := func(t api.Task) bool { return t.Desired != "stopped" && (!t.Runs() || t.Unknown != "") }
	return err == nil && len(tasks) > 0 && !slices.ContainsFunc(tasks, isDown)
}

// caveatOf returns the reason why the named job is not fully running, or "" if there is none.
func caveatOf(name string, jobs []api.Job) Caveat {
	i := slices.IndexFunc(jobs, func(job api.Job) bool { return job.Name == name })
	if i < 0 {
		return ""
	}

	job := jobs[i]
	switch {
	case isStopped(job):
		return CaveatStopped
	case job.Status != nil && job.Status.State == api.JobPending:
		return CaveatPending
	case job.Status != nil && job.Status.State == api.JobFailed && job.Type != api.BatchJob:
		return CaveatFailed
	case isPausedAtCanary(job):
		return CaveatCanaries
	default:
		return ""
	}
}

// currentRelease returns the current release, which is the most recent successful one, or nil if there is none.
func currentRelease(releases []api.ProjectRelease) *api.ProjectRelease {
	if i := slices.IndexFunc(releases, func(r api.ProjectRelease) bool { return r.State == api.ReleaseCurrent }); i >= 0 {
		return &releases[i]
	}
	return nil
}

// defaultRollbackTarget returns the number of the release that a rollback restores if the user names none. That is normally
// the last successful release before the newest one, or 0 if there is none. The releases must be ordered newest first.
func defaultRollbackTarget(releases []api.ProjectRelease) int {
	if len(releases) == 0 {
		return 0
	}

	// If the newest release is a rollback that has not succeeded, retry its target.
	newest := releases[0]
	if isRollback(newest) && !newest.State.Good() {
		return newest.BackTo
	}

	running := newest.Number
	for _, release := range releases {
		if !release.State.Good() {
			continue
		}
		if release.Number < running {
			return release.Number
		}

		// A rollback counts as the release that it restored, so repeated rollbacks do not undo each other.
		if release.Number == running && isRollback(release) {
			running = release.BackTo
		}
	}
	return 0
}

// isRollback reports whether the release restores an earlier one.
func isRollback(release api.ProjectRelease) bool { return release.BackTo != 0 }

// unaffectedRelease detects a failed deploy that had no lasting effect. If the newest release failed and all its services
// still run the last successful release, it returns that release. Otherwise it returns nil. The releases must be ordered
// newest first.
func unaffectedRelease(releases []api.ProjectRelease, jobs []api.Job) *api.ProjectRelease {
	newest := releases[0]
	if newest.State != api.ReleaseFailed || isRollback(newest) {
		return nil
	}
	good := currentRelease(releases)
	if good == nil {
		return nil
	}

	for _, s := range newest.Services {
		goodVersion, found := findService(good.Services, s.Service.Job)
		if !found || !goodVersion.Active {
			return nil
		}
		if caveatOf(s.Service.Job, jobs) != "" {
			return nil
		}
	}
	return good
}

// findService returns the service that has the named job, if there is one.
func findService(services []api.ReleasedService, job string) (api.ReleasedService, bool) {
	for _, s := range services {
		if s.Service.Job == job {
			return s, true
		}
	}
	return api.ReleasedService{}, false
}

// containsJob reports whether the named job is part of the release.
func containsJob(release api.ProjectRelease, job string) bool {
	_, found := findService(release.Services, job)
	return found
}
