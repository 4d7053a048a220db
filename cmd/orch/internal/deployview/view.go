// Package deployview prints the events of package deploy to stderr, and its results to where the command wants them.
package deployview

import (
	"fmt"
	"io"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// maxRedrawn is the largest number of services whose progress is redrawn in place on a terminal. With more, each gets one line when
// it runs.
const maxRedrawn = 20

// NewDeployer returns a deployer that prints its progress to the stderr of session, and the jobs or the table of a dry run to results.
// It can run one operation at a time.
func NewDeployer(session console.Session, results output.Destination) deploy.Deployer {
	return deploy.Deployer{Session: session, Observer: &view{env: session.Env, results: results}}
}

// A view is a [deploy.Observer].
type view struct {
	env     *console.Env
	results output.Destination

	// These change only before and after the concurrent rollouts, and so need no lock.
	screen *progress.Screen // nil unless rollouts run
	redraw bool             // screen has a status line for each rollout
}

func (v *view) Observe(event deploy.Event) {
	switch e := event.(type) {
	case deploy.Notice:
		v.reporter()(e.Message)
	case deploy.StepOutput:
		output.Verbatim(v.stderr(), e.Step+"  | "+output.CleanLine(e.Line)+"\n")
	case deploy.Summary:
		reportSummary(v.reporter(), e)

	case deploy.RolloutsStarted:
		v.screen = progress.NewScreen(v.env.Stderr, e.Jobs...)
		v.redraw = console.CanRedraw(v.env, v.env.Stderr) && len(e.Jobs) <= maxRedrawn
	case deploy.DependencyAwaited:
		if v.redraw {
			v.screen.Show(e.Job, []string{fmt.Sprintf("%s  waiting for %s", e.Job, e.Dependency)})
		}
	case deploy.RolloutSkipped:
		v.screen.Show(e.Job, nil)
		if !e.Interrupted {
			v.reporter().Notef("Skipped %s, because it depends on %s", e.Job, e.Dependency)
		}
	case deploy.RolloutsEnded:
		v.screen = nil

	default:
		v.reportRelease(event)
		v.reportRollout(event)
		v.reportStep(event)
	}
}

// stderr returns where lines go. During the rollouts, they have to appear above the status lines.
func (v *view) stderr() io.Writer {
	if v.screen != nil {
		return v.screen
	}
	return v.env.Stderr
}

func (v *view) reporter() output.Reporter { return output.ReportTo(v.stderr()) }

func (v *view) Waiter(c console.Client, timeout time.Duration) *progress.Waiter {
	w := console.NewWaiter(v.env, c, timeout)
	if v.screen != nil {
		w.Stderr, w.Redraw = v.screen, v.redraw
	}
	return w
}

func (v *view) Watch(c console.Client, job string, timeout time.Duration) *progress.Job {
	return &progress.Job{Waiter: v.Waiter(c, timeout), Name: job, Short: true, Screen: v.screen}
}

func (v *view) ShowJobs(jobs output.List[api.Job]) error {
	return jobview.Printer(v.env).Print(v.results.To, v.results.Options, jobs)
}

func (v *view) ShowPreview(p deploy.Preview) error {
	if err := jobview.PlanPrinter().PrintAll(v.results.To, v.results.PlanOptions(), p.Slots); err != nil {
		return err
	}
	for _, change := range p.Changes {
		v.reporter().DryRunf("%s", change)
	}
	return nil
}
