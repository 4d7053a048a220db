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
	Project string
	Newest  api.ProjectRelease
	Current int // the number of the last good release, or 0
	WayBack int // the number of the release to which a rollback would return, or 0

	Unaffected bool           // the newest release failed, but all its services still run the last good release
	Groups     []ServiceGroup // the services of the newest release, by the release that they run
	KeptImages KeptImages
	FilesStay  bool // a rollback would not restore the earlier files, because a node runs an older version of orch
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

	summary := Summary{
		Project: rl.plan.Project, Newest: rl.history[0], WayBack: defaultRollbackTarget(rl.history),
		Groups: groupByRelease(rl.history, jobs), KeptImages: rl.kept, FilesStay: len(rl.plan.followed) > 0,
	}
	summary.Unaffected = stillRunning(rl.history, jobs) != nil && !summary.FilesStay
	if good := currentOf(rl.history); good != nil {
		summary.Current = good.Number
	}
	rl.observer.Observe(summary)
}

// groupByRelease groups the services of the newest release by the release that they actually run. The releases must be ordered newest
// first. A service whose version is part of several releases is listed under the newest, and services that match none form a final group
// with the number 0.
func groupByRelease(releases []api.ProjectRelease, jobs []api.Job) (groups []ServiceGroup) {
	stateOf := func(s api.ReleasedService) ServiceState {
		return ServiceState{Name: s.Service.Name, Caveat: caveatOf(s.Service.Job, jobs)}
	}

	remaining := slices.Clone(releases[0].Services)
	for _, r := range releases {
		group := ServiceGroup{Release: r.Number}
		for _, s := range r.Services {
			if i := indexOfJob(remaining, s.Service.Job); i >= 0 && s.Active {
				group.Services = append(group.Services, stateOf(s))
				remaining = slices.Delete(remaining, i, i+1)
			}
		}
		slices.SortFunc(group.Services, func(a, b ServiceState) int { return cmp.Compare(a.Name, b.Name) })
		groups = append(groups, group)
	}

	var unreleased ServiceGroup
	for _, s := range remaining {
		unreleased.Services = append(unreleased.Services, stateOf(s))
	}
	groups = append(groups, unreleased)
	return slices.DeleteFunc(groups, func(g ServiceGroup) bool { return len(g.Services) == 0 })
}

// caveatOf returns the reason why the named job is not fully running, or "" if there is none.
func caveatOf(name string, jobs []api.Job) Caveat {
	switch i := slices.IndexFunc(jobs, func(j api.Job) bool { return j.Name == name }); {
	case i < 0:
		// Nothing is known about the job.
	case isStopped(jobs[i]):
		return CaveatStopped
	case jobs[i].Status != nil && jobs[i].Status.State == api.JobPending:
		return CaveatPending
	case jobs[i].Update.Canary > 0:
		return CaveatCanaries
	}
	return ""
}

// currentOf returns the current release, which is the most recent successful one, or nil if there is none.
func currentOf(releases []api.ProjectRelease) *api.ProjectRelease {
	if i := slices.IndexFunc(releases, func(r api.ProjectRelease) bool { return r.State == api.ReleaseCurrent }); i >= 0 {
		return &releases[i]
	}
	return nil
}

// defaultRollbackTarget returns the number of the release that a rollback restores by default, or 0 if there is none. That is the last
// successful release before the newest one. The releases must be ordered newest first.
//
// A successful rollback counts as the release that it restored, so repeated rollbacks go further back instead of undoing each other.
func defaultRollbackTarget(releases []api.ProjectRelease) int {
	if len(releases) == 0 {
		return 0
	}

	// If the newest release is a rollback that has not succeeded, retry its target.
	if !releases[0].State.Good() && releases[0].BackTo != 0 {
		return releases[0].BackTo
	}

	position := releases[0].Number
	for _, r := range releases {
		switch {
		case !r.State.Good():
			// An unsuccessful release is never a target.
		case r.Number == position && r.BackTo != 0:
			position = r.BackTo
		case r.Number < position:
			return r.Number
		}
	}
	return 0
}

// stillRunning detects a failed deploy that left nothing to roll back. If the newest release is a failed deploy and all of its services
// still run the last successful release, it returns that successful release. Otherwise it returns nil. The releases must be ordered newest
// first.
func stillRunning(releases []api.ProjectRelease, jobs []api.Job) *api.ProjectRelease {
	newest, good := releases[0], currentOf(releases)
	if good == nil || newest.State != api.ReleaseFailed || newest.BackTo != 0 {
		return nil
	}
	for _, s := range newest.Services {
		i := indexOfJob(good.Services, s.Service.Job)
		if i < 0 || !good.Services[i].Active || caveatOf(s.Service.Job, jobs) != "" {
			return nil
		}
	}
	return good
}

func indexOfJob(services []api.ReleasedService, job string) int {
	return slices.IndexFunc(services, func(s api.ReleasedService) bool { return s.Service.Job == job })
}
