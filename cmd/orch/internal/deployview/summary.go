package deployview

import (
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// reportSummary prints the last lines of a deploy: how its release has ended, what runs now, and how to undo that.
func reportSummary(report output.Reporter, s deploy.Summary) {
	reportNewest(report, s.Project, s.Newest)
	if s.Unaffected {
		report.Notef("%s still runs release %d", s.Project, s.Current)
		return
	}

	for _, group := range s.Groups {
		services := strings.Join(output.Texts(group.Services, serviceText), ", ")
		if group.Release == 0 {
			report.Notef("  no release: %s", services)
		} else {
			report.Notef("  release %d: %s", group.Release, services)
		}
	}
	reportWayBack(report, s)
}

func reportNewest(report output.Reporter, project string, newest api.ProjectRelease) {
	name := fmt.Sprintf("release %d", newest.Number)
	if newest.BackTo != 0 {
		name += fmt.Sprintf(" (back to %d)", newest.BackTo)
	}

	switch newest.State {
	case api.ReleaseCurrent:
		report.Notef("%s runs %s", project, name)
	case api.ReleaseFailed:
		report.Notef("%s of %s has failed", name, project)
	case api.ReleaseInterrupted:
		report.Notef("%s of %s is incomplete", name, project)
	case api.ReleaseCanary:
		report.Notef("%s of %s waits at its canaries: orch promote -p %[2]s goes on", name, project)
	default:
		report.Notef("%s of %s goes on without being watched", name, project)
	}
}

func serviceText(s deploy.ServiceState) string {
	if s.Caveat == "" {
		return s.Name
	}
	return fmt.Sprintf("%s (%s)", s.Name, s.Caveat)
}

// reportWayBack prints the command that undoes the newest release, if there is one.
func reportWayBack(report output.Reporter, s deploy.Summary) {
	isFailedRollback := s.Newest.State == api.ReleaseFailed && s.Newest.BackTo != 0
	switch {
	case len(s.KeptImages.Services) > 0:
		report.Warnf("not taken back, since an older image may not read newer data: %s. If it does: %s",
			strings.Join(s.KeptImages.Services, ", "), s.KeptImages.Command)
	case s.FilesStay:
		report.Notef("orch deploy with the earlier files goes back")
	case isFailedRollback && s.Current != 0 && s.Current != s.WayBack:
		report.Notef("orch rollback -p %s %d tries again, and orch rollback -p %[1]s %[3]d undoes it", s.Project, s.WayBack, s.Current)
	case s.WayBack != 0:
		report.Notef("orch rollback -p %s %d goes back", s.Project, s.WayBack)
	}
}
