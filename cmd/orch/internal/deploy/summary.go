package deploy

import (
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

// sayWhatRuns prints the last lines of a command that has made a release.
func (d *command) sayWhatRuns() {
	if len(d.releases) == 0 {
		return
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
	for _, line := range whoHasWhat(d.releases) {
		d.say("  %s", line)
	}
	switch back := wayBack(d.releases); {
	case len(d.keptImages) > 0:
		d.say("warning: not taken back, since an older image may not read newer data: %s. If it does: %s",
			strings.Join(d.keptImages, ", "), d.withImageCommand())
	case back != 0:
		d.say("orch rollback -p %s %d goes back", project, back)
	}
}

// whoHasWhat returns a line for each release that services of the newest have, and one for those that have none.
func whoHasWhat(all []api.ProjectRelease) (lines []string) {
	left := slices.Clone(all[0].Services)
	nameOf := func(s api.ReleasedService) string { return s.Service.Name }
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

func indexOfJob(services []api.ReleasedService, job string) int {
	return slices.IndexFunc(services, func(s api.ReleasedService) bool { return s.Service.Job == job })
}
