package deployview

import (
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// reportRelease prints event if it is one of the events about a project as a whole.
func (v *view) reportRelease(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.LockAwaited:
		report.Notef("Waiting for another deploy of %s, started by %s %s ago", e.Project, e.Holder, output.Since(v.env.Now(), e.Since))
	case deploy.LockTimedOut:
		report.Notef("Timed out after %s waiting for the other deploy; nothing was changed. For details: orch history -p %s",
			e.After, e.Project)
	case deploy.PlanApplied:
		report.Notef("%s", appliedText(e))
	case deploy.CanariesWaiting:
		report.Notef("Canaries: %s. To compare versions: orch stats -p %s", strings.Join(e.Jobs, ", "), e.Project)
	case deploy.AtomicDeployFailed:
		if e.CanUndo {
			report.Notef("--atomic: the deploy failed")
		} else {
			report.Notef("--atomic: cannot roll back, because project %s has no known successful release", e.Project)
		}
	case deploy.RollbackStarted:
		report.Notef("Rolling back %s to release %d", e.Project, e.Release)
	case deploy.RollbackSkipped:
		report.Notef("%s is already running release %d; nothing to roll back", e.Project, e.Release)
		if e.Earlier != 0 {
			report.Notef("To roll back to the previous release: orch rollback -p %s %d", e.Project, e.Earlier)
		}
	}
}

// reportRollout prints event if it is one of the events about single jobs.
func (v *view) reportRollout(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.RecreateSkipped:
		report.Notef("%s was not recreated, because it is paused at the canary. To replace all tasks, use --canary 0", e.Job)
	case deploy.ServiceExited:
		report.Notef("%s exited with code 0. If it should run only once, set restart: on-failure in the Compose file", e.Job)
	case deploy.RequestsFailed:
		reportf := report.Warnf
		if e.Fatal {
			reportf = report.Errorf
		}
		reportf("the new version of %s answered %d of %d requests with a server error (previous version: %d of %d). To see them: "+
			"orch logs --requests %[1]s", e.Job, e.New.Errors, e.New.Total, e.Old.Errors, e.Old.Total)
	case deploy.DomainsKept:
		report.Notef("Job %s keeps serving its old domains (%s) until a deploy succeeds", e.Job, strings.Join(e.Domains, ", "))
	case deploy.OldWriterStopped:
		report.Notef("Stopping job %s first, because service %s will use its data", e.Orphan, e.Service)
	case deploy.OldWriterKept:
		report.Notef("Job %s was stopped so that service %s could use its data, and was not removed. To switch back: orch rm %s && orch restart %[1]s",
			e.Orphan, e.Service, e.Job)
	case deploy.OrphansKept:
		report.Notef("No longer in the Compose file: %s. To remove, use %s", strings.Join(e.Jobs, ", "), e.Flag)
	case deploy.OrphanRemoved:
		report.Notef("Removed job %s", e.Job)
	case deploy.OrphanStopped:
		report.Notef("Stopped %s, which is not part of release %d. To remove it: orch rm %[1]s", e.Job, e.Release)
	case deploy.MigrationStopped:
		report.Notef("Stopped %s, because it failed", e.Job)
	case deploy.StoppedForDataCheck:
		report.Notef("Stopped %s, to check whether its new image has changed its data", e.Job)
	}
}

// reportStep prints event if it is one of the events about steps, and the services that wait for them.
func (v *view) reportStep(event deploy.Event) {
	report := v.reporter()
	switch e := event.(type) {
	case deploy.EarlierStepAwaited:
		report.Notef("Waiting for %s, started by an earlier deploy. To follow: orch logs -f %[1]s · To stop: orch stop %[1]s", e.Step)
	case deploy.StepStarted:
		report.Notef("Running %s before starting %s", e.Step, e.Job)
	case deploy.StepFailed:
		report.Notef("%s failed (%s). For details: orch logs %[1]s", e.Step, e.State)
	case deploy.StepUnplaced:
		report.Notef("No node can run %s (%s)", e.Step, e.Reason)
	case deploy.StepTimedOut:
		report.Notef("%s has not finished after %s (%s) and continues in the background. To follow: orch logs -f %[1]s · To stop: "+
			"orch stop %[1]s",
			e.Step, e.After, e.State)
	case deploy.StepUnwatched:
		report.Notef("%s continues in the background. To follow: orch logs -f %[1]s", e.Step)
	case deploy.ServiceStopped:
		report.Notef("Stopping job %s first, because step %s can write to %s", e.Job, e.Step, e.Data)
	case deploy.ServiceLeftStopped:
		report.Notef("Job %s stays stopped, because step %s may still be writing to the job's data. To wait for the step and continue, deploy again",
			e.Job, e.Step)
	case deploy.ServiceRestarted:
		if e.Err != nil {
			report.Notef("%s may still be stopped: %s. To start it: orch restart %[1]s", e.Job, e.Err)
		} else {
			report.Notef("Restarting %s", e.Job)
		}
	case deploy.ServiceUntouched:
		report.Notef("%s was not changed", e.Job)
	}
}

// appliedText sums up what a deploy has changed.
func appliedText(e deploy.PlanApplied) string {
	switch {
	case e.Changed > 0 || e.NewPasswords || e.Rollback:
		return fmt.Sprintf("%s: %d of %s changed", e.Project, e.Changed, output.Count(e.Services, "service"))
	case e.Unchecked > 0:
		return fmt.Sprintf("%s is unchanged, but %s could not be checked for updates", e.Project, output.Count(e.Unchecked, "image"))
	}
	return e.Project + " is up to date"
}
