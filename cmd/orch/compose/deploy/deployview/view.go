// Package deployview prints the events of package deploy to stderr, and its results to where the command wants them.
package deployview

import (
	"fmt"
	"io"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// NewDeployer returns a deployer that prints its progress to the stderr of session, and the jobs or the table of a dry run to results.
// It can run one operation at a time.
func NewDeployer(session console.Session, results output.Destination) deploy.Deployer {
	return deploy.Deployer{Session: session, Observer: &view{env: session.Env, results: results}}
}

// A view is a [deploy.Observer].
type view struct {
	env     *console.Env
	results output.Destination

	// rollouts is nil unless rollouts run. It changes only before and after them, and so needs no lock.
	rollouts *progress.Group
}

func (v *view) Observe(event deploy.Event) {
	switch e := event.(type) {
	case deploy.Notice:
		if !v.env.Quiet || e.Message.Level != output.Note {
			v.reporter()(e.Message)
		}
	case deploy.StepOutput:
		output.Verbatim(v.stderr(), e.Step+"  | "+output.CleanLine(e.Line)+"\n")
	case deploy.Summary:
		reportSummary(v.reporter(), e)

	case deploy.RolloutsStarted:
		v.rollouts = progress.NewGroup(console.NewWaiter(v.env, nil, 0), e.Jobs)
	case deploy.DependencyAwaited:
		if v.rollouts.Redraw {
			v.rollouts.Screen.Show(e.Job, []string{fmt.Sprintf("%s  waiting for %s", e.Job, e.Dependency)})
		}
	case deploy.RolloutSkipped:
		v.rollouts.Screen.Show(e.Job, nil)
		if !e.Interrupted {
			v.reporter().Notef("Skipped %s, because it depends on %s", e.Job, e.Dependency)
		}
	case deploy.RolloutsEnded:
		v.rollouts = nil

	default:
		v.reportRelease(event)
		v.reportRollout(event)
		v.reportStep(event)
	}
}

// stderr returns where lines go. During the rollouts, they have to appear above the status lines.
func (v *view) stderr() io.Writer {
	if v.rollouts != nil {
		return v.rollouts.Screen
	}
	return v.env.Stderr
}

func (v *view) reporter() output.Reporter { return output.ReportTo(v.stderr()) }

func (v *view) Waiter(c console.Client, timeout time.Duration) *progress.Waiter {
	w := console.NewWaiter(v.env, c, timeout)
	if v.rollouts != nil {
		w.Stderr, w.Redraw = v.rollouts.Screen, v.rollouts.Redraw
	}
	return w
}

func (v *view) Watch(c console.Client, job string, timeout time.Duration) *progress.Job {
	j := &progress.Job{Name: job}
	if v.rollouts != nil {
		j = v.rollouts.Job(job)
	}
	j.Waiter, j.Short = v.Waiter(c, timeout), true
	return j
}

func (v *view) ShowJobs(jobs output.List[api.Job]) error {
	if !v.results.Explicit && v.env.IsTerminal(v.results.To) {
		return nil // the names are for scripts, and the progress has shown them
	}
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
