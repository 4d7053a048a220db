package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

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

// sayWhatRuns prints the last lines of a command that has made or promoted a release, also after Ctrl-C.
func (d *command) sayWhatRuns(ctx context.Context, c cli.Client) {
	if len(d.releases) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	jobs, err := c.Jobs(ctx)
	if err != nil {
		d.say("warning: cannot find out which services are stopped: %v", err)
	}
	project, newest := d.plan.Project, d.releases[0]
	name := fmt.Sprintf("release %d", newest.Number)
	if newest.BackTo != 0 {
		name += fmt.Sprintf(" (back to %d)", newest.BackTo)
	}
	switch newest.State {
	case api.ReleaseCurrent:
		d.say("%s runs %s", project, name)
	case api.ReleaseFailed:
		d.say("%s of %s has failed", name, project)
	case api.ReleaseInterrupted:
		d.say("%s of %s is incomplete", name, project)
	case api.ReleaseCanary:
		d.say("%s of %s waits at its canaries: orch promote -p %[2]s goes on", name, project)
	default:
		d.say("%s of %s goes on without being watched", name, project)
	}
	if good := stillRunning(d.releases, jobs); good != nil && len(d.followed) == 0 {
		d.say("%s still runs release %d", project, good.Number)
		return
	}
	for _, line := range whoHasWhat(d.releases, jobs) {
		d.say("  %s", line)
	}
	d.sayWayBack()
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
		if i < 0 || !good.Services[i].Active || remarkOn(s.Service.Job, jobs) != "" {
			return nil
		}
	}
	return good
}

// sayWayBack prints the command that leads back from the newest release, if there is one.
func (d *command) sayWayBack() {
	project, newest, good := d.plan.Project, d.releases[0], currentOf(d.releases)
	switch back := wayBack(d.releases); {
	case len(d.keptImages) > 0:
		d.say("warning: not taken back, since an older image may not read newer data: %s. If it does: %s",
			strings.Join(d.keptImages, ", "), d.withImageCommand(d.keptImages))
	case len(d.followed) > 0:
		d.say("orch deploy with the earlier files goes back")
	case newest.State == api.ReleaseFailed && newest.BackTo != 0 && good != nil && good.Number != back:
		d.say("orch rollback -p %s %d tries again, and orch rollback -p %[1]s %[3]d undoes it", project, back, good.Number)
	case back != 0:
		d.say("orch rollback -p %s %d goes back", project, back)
	}
}

// whoHasWhat returns a line for each release that services of the newest have, and one for those that have none.
func whoHasWhat(all []api.ProjectRelease, jobs []api.Job) (lines []string) {
	left := slices.Clone(all[0].Services)
	nameOf := func(s api.ReleasedService) string { return s.Service.Name + remarkOn(s.Service.Job, jobs) }
	for _, r := range all {
		var names []string
		for _, s := range r.Services {
			if i := indexOfJob(left, s.Service.Job); i >= 0 && s.Active {
				names = append(names, nameOf(s))
				left = slices.Delete(left, i, i+1)
			}
		}
		if len(names) > 0 {
			slices.Sort(names)
			lines = append(lines, fmt.Sprintf("release %d: %s", r.Number, strings.Join(names, ", ")))
		}
	}
	if len(left) > 0 {
		lines = append(lines, "no release: "+strings.Join(cli.Texts(left, nameOf), ", "))
	}
	return lines
}

// remarkOn returns what follows the name of a service if its job, one of jobs, does not run its version in all tasks.
func remarkOn(name string, jobs []api.Job) string {
	switch i := slices.IndexFunc(jobs, func(j api.Job) bool { return j.Name == name }); {
	case i < 0:
	case isStopped(jobs[i]):
		return " (stopped)"
	case jobs[i].Status != nil && jobs[i].Status.State == api.JobPending:
		return " (pending)"
	case jobs[i].Update.Canary > 0:
		return " (canaries only)"
	}
	return ""
}

func indexOfJob(services []api.ReleasedService, job string) int {
	return slices.IndexFunc(services, func(s api.ReleasedService) bool { return s.Service.Job == job })
}
