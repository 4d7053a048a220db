package deployview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// reportSummary prints the last lines of a deploy: how its release has ended, what runs now, and how to undo that.
func reportSummary(report output.Reporter, s deploy.Summary) {
	defer reportRestores(report, s.Restores)

	reportNewest(report, s)
	if s.Unaffected {
		report.Notef("%s is still running release %d", s.Project, s.Current)
		return
	}

	if !allRunNewest(s) {
		reportGroups(report, s.Groups)
	}
	reportWayBack(report, s)
}

// reportRestores prints how to get back the anonymous volumes that the deploy has deleted, since no rollback does that.
func reportRestores(report output.Reporter, commands []string) {
	if len(commands) > 0 {
		report.Notef("A rollback does not bring back the old anonymous volumes. To restore them: %s", strings.Join(commands, " && "))
	}
}

// allRunNewest reports whether every service fully runs the newest release. A list of them would then repeat the line before it.
func allRunNewest(s deploy.Summary) bool {
	if s.Newest.State != api.ReleaseCurrent || len(s.Groups) != 1 {
		return false
	}

	group := s.Groups[0]
	hasCaveat := func(service deploy.ServiceState) bool { return service.Caveat != "" }
	return group.Release == s.Newest.Number && !slices.ContainsFunc(group.Services, hasCaveat)
}

func reportGroups(report output.Reporter, groups []deploy.ServiceGroup) {
	for _, group := range groups {
		services := strings.Join(output.Texts(group.Services, serviceText), ", ")
		if group.Release == 0 {
			report.Notef("  no release: %s", services)
		} else {
			report.Notef("  release %d: %s", group.Release, services)
		}
	}
}

func reportNewest(report output.Reporter, s deploy.Summary) {
	project, newest := s.Project, s.Newest
	name := fmt.Sprintf("release %d", newest.Number)
	if newest.BackTo != 0 {
		name += fmt.Sprintf(" (rollback to %d)", newest.BackTo)
	}

	switch newest.State {
	case api.ReleaseCurrent:
		if slices.ContainsFunc(s.Groups, hasServiceDown) {
			report.Notef("%s of %s is deployed, but not all of its services are running", name, project)
		} else {
			report.Notef("%s is running %s", project, name)
		}
	case api.ReleaseFailed:
		report.Notef("%s of %s failed", name, project)
	case api.ReleaseInterrupted:
		report.Notef("%s of %s is incomplete", name, project)
	case api.ReleaseCanary:
		report.Notef("%s of %s is paused at the canary. To continue: orch promote -p %[2]s", name, project)
	default:
		report.Notef("%s of %s continues in the background", name, project)
	}
}

func hasServiceDown(group deploy.ServiceGroup) bool {
	return slices.ContainsFunc(group.Services, func(service deploy.ServiceState) bool {
		return service.Caveat == deploy.CaveatPending || service.Caveat == deploy.CaveatFailed
	})
}

func serviceText(s deploy.ServiceState) string {
	if s.Caveat == "" {
		return s.Name
	}
	return fmt.Sprintf("%s (%s)", s.Name, s.Caveat)
}

// reportWayBack prints the command that undoes the newest release. If that release is a rollback, the command continues it.
func reportWayBack(report output.Reporter, s deploy.Summary) {
	isFailedRollback := s.Newest.State == api.ReleaseFailed && s.Newest.BackTo != 0
	switch {
	case len(s.KeptImages.Services) > 0:
		report.Warnf("not rolled back, because an older image may be unable to read newer data: %s. If the older image can read the data, run: %s",
			strings.Join(s.KeptImages.Services, ", "), s.KeptImages.Command)
	case len(s.ReplacedMounts) > 0:
		report.Notef("To undo, restore the previous mounts in the Compose file and deploy again. A rollback would not bring back this data:")
		for _, mount := range s.ReplacedMounts {
			report.Notef("  %s: %s at %s", mount.Service, mount.Source, mount.Path)
		}
	case isFailedRollback && s.Current != 0 && s.Current != s.RollbackTarget:
		report.Notef("To retry: orch rollback -p %s %d · To undo: orch rollback -p %[1]s %[3]d", s.Project, s.RollbackTarget, s.Current)
	case isFailedRollback:
		report.Notef("To retry: orch rollback -p %s %d", s.Project, s.RollbackTarget)
	case s.RollbackTarget != 0 && s.Newest.BackTo != 0 && s.Newest.State.Good():
		report.Notef("To roll back further: orch rollback -p %s %d", s.Project, s.RollbackTarget)
	case s.RollbackTarget != 0 && s.Newest.BackTo != 0:
		report.Notef("To complete the rollback: orch rollback -p %s %d", s.Project, s.RollbackTarget)
	case s.RollbackTarget != 0:
		report.Notef("To undo: orch rollback -p %s %d", s.Project, s.RollbackTarget)
	}
}
