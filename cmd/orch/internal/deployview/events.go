package deployview

import (
	"strings"

	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// reportRelease prints event if it is one of the events about a project as a whole.
func (v *view) reportRelease(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.LockAwaited:
		report.Notef("waiting for the deploy of %s that %s began %s ago", e.Project, e.Holder, output.Since(v.env.Now(), e.Since))
	case deploy.LockTimedOut:
		report.Notef("That still runs after %s, and nothing was changed. orch history -p %s", e.After, e.Project)
	case deploy.PlanApplied:
		if e.Changed == 0 && !e.NewPasswords {
			report.Notef("%s has not changed: it was like this already", e.Project)
		} else {
			report.Notef("%s: %d of %s changed", e.Project, e.Changed, output.Count(e.Services, "service"))
		}
	case deploy.CanariesWaiting:
		report.Notef("with canaries: %s. orch stats -p %s · orch rollback -p %[2]s", strings.Join(e.Jobs, ", "), e.Project)
	case deploy.AtomicDeployFailed:
		if e.CanUndo {
			report.Notef("--atomic: the deploy has failed")
		} else {
			report.Notef("--atomic: no good release of %s is known, so nothing goes back", e.Project)
		}
	case deploy.RollbackStarted:
		report.Notef("%s goes back to release %d", e.Project, e.Release)
	case deploy.RollbackSkipped:
		report.Notef("%s already runs release %d, so there is nothing to roll back", e.Project, e.Release)
		if e.Earlier != 0 {
			report.Notef("To return to the release before it: orch rollback -p %s %d", e.Project, e.Earlier)
		}
	}
}

// reportRollout prints event if it is one of the events about single jobs.
func (v *view) reportRollout(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.RecreateSkipped:
		report.Notef("%s keeps its tasks, since it waits at its canaries: --canary 0 replaces all", e.Job)
	case deploy.ServiceExited:
		report.Notef("%s ended by itself, without an error. If it is to run only once, write restart: on-failure in the file", e.Job)
	case deploy.RequestsFailed:
		reportf := report.Warnf
		if e.Fatal {
			reportf = report.Errorf
		}
		reportf("the new version of %s answered %d of %d requests with a server error (the old one: %d of %d). "+
			"To see them: orch logs --requests %[1]s", e.Job, e.New.Errors, e.New.Total, e.Old.Errors, e.Old.Total)
	case deploy.DomainsKept:
		report.Notef("%s keeps %s until a deployment succeeds", e.Job, strings.Join(e.Domains, ", "))
	case deploy.OldWriterStopped:
		report.Notef("%s stops first, since %s takes over its data", e.Orphan, e.Service)
	case deploy.OldWriterKept:
		report.Notef("%s is kept, and stopped for %s. orch rm %s && orch restart %[1]s goes back to it", e.Orphan, e.Service, e.Job)
	case deploy.OrphansKept:
		report.Notef("the file does not have %s any more: --prune removes that", strings.Join(e.Jobs, ", "))
	case deploy.OrphanRemoved:
		report.Notef("%s removed", e.Job)
	case deploy.OrphanStopped:
		report.Notef("%s is stopped, since release %d does not have it: orch rm %[1]s removes it", e.Job, e.Release)
	case deploy.MigrationStopped:
		report.Notef("%s is stopped, since it has failed", e.Job)
	}
}

// reportStep prints event if it is one of the events about steps, and the services that wait for them.
func (v *view) reportStep(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.EarlierStepAwaited:
		report.Notef("waiting for %s, which an earlier deploy has started. orch logs -f %[1]s · orch stop %[1]s ends it", e.Step)
	case deploy.StepStarted:
		report.Notef("%s runs before %s starts", e.Step, e.Job)
	case deploy.StepFailed:
		report.Notef("%s has not succeeded (%s). orch logs %[1]s", e.Step, e.State)
	case deploy.StepUnplaced:
		report.Notef("no node takes %s (%s)", e.Step, e.Reason)
	case deploy.StepTimedOut:
		report.Notef("%s has not ended after %s (%s). It goes on without being watched. orch logs -f %[1]s · orch stop %[1]s ends it",
			e.Step, e.After, e.State)
	case deploy.StepUnwatched:
		report.Notef("%s goes on without being watched. orch logs -f %[1]s", e.Step)
	case deploy.ServiceStopped:
		report.Notef("%s stops first, since %s can write to %s", e.Job, e.Step, e.Data)
	case deploy.ServiceLeftStopped:
		report.Notef("%s stays stopped, since %s may still write to its data. orch deploy waits for that, and goes on", e.Job, e.Step)
	case deploy.ServiceRestarted:
		if e.Err != nil {
			report.Notef("%s may still be stopped: %s. orch restart %[1]s starts it", e.Job, e.Err)
		} else {
			report.Notef("%s starts again", e.Job)
		}
	case deploy.ServiceUntouched:
		report.Notef("%s is left as it is", e.Job)
	}
}
