package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// A Summary is the last event of an operation that has made or promoted a release, even if it has failed or was interrupted.
type Summary struct {
	Project string
	Newest  api.ProjectRelease
	Current int // the number of the last good release, or 0
	WayBack int // the number of the release to which a rollback would return, or 0

	Unaffected bool           // the newest release has failed, and all its services still run as the current one has them
	Groups     []ServiceGroup // the services of the newest release, by the release that they run
	KeptImages KeptImages
	FilesStay  bool // a rollback would not bring back the earlier files, because of a node with an earlier orch
}

// A ServiceGroup has the services that run one release.
type ServiceGroup struct {
	Release  int // 0 for the services that run none
	Services []ServiceState
}

// A ServiceState is a service in a [ServiceGroup].
type ServiceState struct {
	Name   string
	Caveat Caveat
}

// A Caveat says why not all tasks of a service run its version. It is "" if they do.
type Caveat string

// The caveats.
const (
	CaveatStopped  Caveat = "stopped"
	CaveatPending  Caveat = "pending"
	CaveatCanaries Caveat = "canaries only"
)

// KeptImages names the services that a rollback has left with their images, since an older image may not read their data.
type KeptImages struct {
	Services []string
	Command  string // repeats the rollback with these images
}

// summarize reports the [Summary], if there is one.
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
		Project: rl.plan.Project, Newest: rl.history[0], WayBack: wayBack(rl.history),
		Groups: groupByRelease(rl.history, jobs), KeptImages: rl.kept, FilesStay: len(rl.plan.followed) > 0,
	}
	summary.Unaffected = stillRunning(rl.history, jobs) != nil && !summary.FilesStay
	if good := currentOf(rl.history); good != nil {
		summary.Current = good.Number
	}
	rl.observer.Observe(summary)
}

// groupByRelease puts each service of the newest of all releases into the group of the newest release that it runs.
func groupByRelease(all []api.ProjectRelease, jobs []api.Job) (groups []ServiceGroup) {
	stateOf := func(s api.ReleasedService) ServiceState {
		return ServiceState{Name: s.Service.Name, Caveat: caveatOf(s.Service.Job, jobs)}
	}

	remaining := slices.Clone(all[0].Services)
	for _, r := range all {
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

// caveatOf returns the caveat of the named one of jobs.
func caveatOf(name string, jobs []api.Job) Caveat {
	switch i := slices.IndexFunc(jobs, func(j api.Job) bool { return j.Name == name }); {
	case i < 0:
	case isStopped(jobs[i]):
		return CaveatStopped
	case jobs[i].Status != nil && jobs[i].Status.State == api.JobPending:
		return CaveatPending
	case jobs[i].Update.Canary > 0:
		return CaveatCanaries
	}
	return ""
}

// currentOf returns the last good release among all, or nil.
func currentOf(all []api.ProjectRelease) *api.ProjectRelease {
	if i := slices.IndexFunc(all, func(r api.ProjectRelease) bool { return r.State == api.ReleaseCurrent }); i >= 0 {
		return &all[i]
	}
	return nil
}

// wayBack returns the number of the last good release before the newest of all, or 0. A good rollback stands for the release that it
// went back to, so that another one goes further back, and not to what the first has left.
func wayBack(all []api.ProjectRelease) int {
	if len(all) == 0 {
		return 0
	}
	if !all[0].State.Good() && all[0].BackTo != 0 {
		return all[0].BackTo
	}

	at := all[0].Number
	for _, r := range all {
		switch {
		case !r.State.Good():
		case r.Number == at && r.BackTo != 0:
			at = r.BackTo
		case r.Number < at:
			return r.Number
		}
	}
	return 0
}

// stillRunning returns the last good release among all if the newest is a deploy that has failed, and each of its services runs as the good
// one has it. Then there is nothing to take back. Otherwise it returns nil.
func stillRunning(all []api.ProjectRelease, jobs []api.Job) *api.ProjectRelease {
	newest, good := all[0], currentOf(all)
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
