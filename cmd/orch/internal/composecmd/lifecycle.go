package composecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// The commands of this file start and stop the jobs that are deployed. They take no change from the files.

// resume lets the schedules of stopped jobs go on.
var resume = restartStep{options: jobops.RestartOptions{NoRun: true}}

// isPaused reports whether job has a schedule and is stopped.
func isPaused(job api.Job) bool { return job.Schedule != "" && isStopped(job) }

// start adds to sc the command that starts the jobs that have ended. Like Docker Compose, it also retries a service that has failed to
// start, and so fails if that fails again. A schedule only resumes, unless its service is named.
func (p *project) start(sc *script, command restartStep, jobs []api.Job, named []string) {
	p.restart(sc, command, filter(jobs, needsStart), named)
}

// needsStart reports whether job has ended, or is a service whose tasks have all failed.
func needsStart(job api.Job) bool {
	return hasEnded(job) || job.Type != api.BatchJob && job.Status != nil && job.Status.State == api.JobFailed
}

// isStarting reports whether job is a service that has no running task yet, and that the cluster is about to start.
func isStarting(job api.Job) bool {
	return job.Type != api.BatchJob && job.Status != nil && job.Status.State == api.JobPending && !needsStart(job)
}

// restart is like start for all of jobs, also those that run.
func (p *project) restart(sc *script, command restartStep, jobs []api.Job, named []string) {
	runsNow := func(j api.Job) bool {
		return !isStep(j) && (j.Schedule == "" || slices.Contains(named, p.serviceOf(j)))
	}
	sc.add(command, p.inStartOrder(filter(jobs, runsNow))...)
	sc.add(resume, namesOf(filter(jobs, func(j api.Job) bool { return isPaused(j) && !runsNow(j) })))
}

// start has the flags of orch compose start.
type start struct{ timeout seconds }

func newStartCommand(s *session) *cobra.Command {
	st := &start{}
	cmd := &cobra.Command{
		Use:   "start [SERVICE...]",
		Short: "Start the services that are stopped",
		Long: `Start the services that are stopped or have ended, with those that they depend on, and wait until
they run. A schedule goes on at its times; its service runs now only if it is named.`,
		Example: "  orch compose start\n  orch compose start web",
	}
	secondsFlag(cmd.Flags(), &st.timeout, "wait-timeout", "", "how many `SECONDS` to wait for each service (default 120)")
	ignore(cmd.Flags(), "wait", "start waits until the tasks run. orch compose up --wait also waits for their health checks")
	return s.translated(cmd, st.translate)
}

func (st *start) translate(p *project, services []string) (sc script, _ error) {
	for _, service := range services {
		if _, err := p.deployed(service); err != nil {
			return sc, err
		}
	}
	jobs := p.selected(p.withDependencies(services))
	if len(jobs) == 0 {
		return sc, api.Errorf(api.JobNotFound, "%s has no services to start", p.name).WithHint("orch compose up -d deploys them")
	}
	p.start(&sc, restartStep{timeout: st.timeout}, jobs, services)
	sc.add(waitStep{timeout: cmp.Or(st.timeout, secondsOf(jobops.DefaultTimeout))}, namesOf(filter(jobs, isStarting)))
	return sc, nil
}

// stop returns the script that stops these services, or all, with command.
func (p *project) stop(command stopStep, services []string) (sc script) {
	sc.add(command, p.inStopOrder(filter(p.selected(services), func(j api.Job) bool { return !isStopped(j) && !isStep(j) }))...)
	return sc
}

func newStopCommand(s *session) *cobra.Command {
	var timeout seconds
	cmd := &cobra.Command{
		Use:   "stop [SERVICE...]",
		Short: "Stop the services, and keep their jobs",
		Long: `Stop the services, each before those that it depends on. orch compose start starts them again,
perhaps in new containers on other nodes: only their volumes are sure to be kept.`,
		Example: "  orch compose stop\n  orch compose stop -t 60 worker",
	}
	stopTimeoutFlag(cmd.Flags(), &timeout)
	return s.translated(cmd, func(p *project, services []string) (script, error) {
		return p.stop(stopStep{timeout: timeout}, services), nil
	})
}

func newKillCommand(s *session) *cobra.Command {
	var signal string
	cmd := &cobra.Command{
		Use:     "kill [SERVICE...]",
		Short:   "Stop the services at once",
		Example: "  orch compose kill web",
	}
	cmd.Flags().StringVarP(&signal, "signal", "s", "SIGKILL", "only this `SIGNAL` is supported")
	ignore(cmd.Flags(), "remove-orphans", "orch compose down --remove-orphans removes them")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if name := strings.TrimPrefix(strings.ToUpper(signal), "SIG"); name != "KILL" && name != "9" {
			return notSupported("--signal "+signal, fmt.Sprintf("orch compose exec SERVICE sh -c 'kill -%s 1' sends it to a task", name))
		}
		err := s.playFor(cmd, services, func(p *project, services []string) (script, error) {
			return p.stop(stopStep{timeout: secondsOf(0)}, services), nil
		})
		if api.CodeOf(err) == api.NewerRelease { // its hint names a flag that the user has not given
			return api.Errorf(api.NewerRelease, "%s", err).WithHint("orch compose stop ends the tasks in their usual time")
		}
		return err
	})
}

// restart has the flags of orch compose restart.
type restart struct {
	noDeps      bool
	stopTimeout seconds
}

func newRestartCommand(s *session) *cobra.Command {
	r := &restart{}
	cmd := &cobra.Command{
		Use:   "restart [SERVICE...]",
		Short: "Restart the services, without changes of the file",
		Long: `Restart the services, one task after the other, and wait until they run. Running tasks keep their
containers. Changes of the file need orch compose up. A service with a schedule runs now only if it
is named.`,
		Example: "  orch compose restart web",
	}
	cmd.Flags().BoolVar(&r.noDeps, "no-deps", false, "do not restart the services that have restart: true in their depends_on")
	stopTimeoutFlag(cmd.Flags(), &r.stopTimeout)
	return s.translated(cmd, r.translate)
}

func (r *restart) translate(p *project, named []string) (sc script, _ error) {
	services := slices.Clone(named)
	for i := 0; i < len(services) && !r.noDeps; i++ {
		for name, other := range p.enabled() {
			if other.DependsOn[services[i]].Restart && !slices.Contains(services, name) {
				services = append(services, name)
			}
		}
	}

	jobs := p.selected(services)
	if len(jobs) == 0 {
		sc.report().Warnf("nothing is there to restart: orch compose up -d deploys the services")
	}

	p.restart(&sc, restartStep{options: jobops.RestartOptions{InPlace: true}, stopTimeout: r.stopTimeout}, jobs, named)
	return sc, nil
}

func newScaleCommand(s *session) *cobra.Command {
	u := &up{source: &s.source, detach: true, noRecreate: true}
	cmd := &cobra.Command{
		Use:     "scale SERVICE=N...",
		Short:   "Set how many tasks services have, until the next up",
		Example: "  orch compose scale web=3 worker=2",
		Args:    cli.SomeNames,
	}
	cmd.Flags().BoolVar(&u.noDeps, "no-deps", false, "do not start the services on which they depend")
	return s.command(cmd, func(cmd *cobra.Command, sizes []string) error {
		var services []string
		for _, size := range sizes {
			service, _, ok := strings.Cut(size, "=")
			if !ok {
				return exit.Usagef("%.80q is not SERVICE=N, as web=3", size)
			}
			services = append(services, service)
		}
		u.scale = sizes
		return s.playFor(cmd, services, u.translate)
	})
}
