package compose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// The commands of this file start and stop the jobs that are deployed. They take no change from the Compose files.

// resume lets the schedules of stopped jobs go on.
var resume = restartStep{options: jobops.RestartOptions{NoRun: true}}

// isPaused reports whether job has a schedule and is stopped.
func isPaused(job api.Job) bool { return job.Schedule != "" && isStopped(job) }

// needsStart reports whether job has ended, or is a service whose tasks have all failed. Docker Compose retries the latter too.
func needsStart(job api.Job) bool {
	return hasEnded(job) || job.Type != api.BatchJob && job.Status != nil && job.Status.State == api.JobFailed
}

// isStarting reports whether job is a service that has no running task yet, and that the cluster is about to start.
func isStarting(job api.Job) bool {
	return job.Type != api.BatchJob && job.Status != nil && job.Status.State == api.JobPending && !needsStart(job)
}

// restart adds to sc the command that starts or restarts the jobs. A schedule only resumes, unless its service is named.
func (p *project) restart(sc *script, command restartStep, jobs []api.Job, named []string) {
	runsNow := func(j api.Job) bool {
		return !isStep(j) && (j.Schedule == "" || slices.Contains(named, p.serviceOf(j)))
	}
	sc.add(command, p.inStartOrder(filter(jobs, runsNow))...)
	sc.add(resume, namesOf(filter(jobs, func(j api.Job) bool { return isPaused(j) && !runsNow(j) })))
}

// start has the flags of orch compose start.
type start struct {
	timeout seconds
	wait    bool
}

func newStartCommand(s *session) *cobra.Command {
	st := &start{}
	cmd := &cobra.Command{
		Use:   "start [SERVICE...]",
		Short: "Start stopped services",
		Long: `Start stopped or exited services and their dependencies, and wait until they are running. A
scheduled service resumes its schedule, and runs immediately only if you name it. A service that
starts gets its edited files, as with orch compose restart.`,
		Example: "  orch compose start\n  orch compose start web",
	}
	secondsFlag(cmd.Flags(), &st.timeout, "wait-timeout", "", "how many `SECONDS` to wait for each service (default 120)")
	cmd.Flags().BoolVar(&st.wait, "wait", false, "also wait until the health checks pass")
	return s.translated(cmd, func(p *project, services []string) (script, error) { return st.translate(s, cmd, p, services) })
}

func (st *start) translate(s *session, cmd *cobra.Command, p *project, services []string) (sc script, _ error) {
	for _, service := range services {
		if _, err := p.deployed(service); err != nil {
			return sc, err
		}
	}
	jobs := p.selected(p.withDependencies(services))
	if len(jobs) == 0 {
		return sc, api.Errorf(api.JobNotFound, "%s has no services to start", p.name).WithHint("to deploy them, run: orch compose up -d")
	}
	edits, err := s.readEdits(cmd, p, jobs)
	if err != nil {
		return sc, err
	}

	// Like Docker Compose, start never interrupts a running service.
	for _, job := range jobs {
		if names := fileNames(edits[job.Name], deploy.Edit.IsSendable); names != "" && !needsStart(job) {
			sc.report().Warnf("not sent to %s, which is already running: %s. To send, run: orch compose restart %[1]s", p.serviceOf(job), names)
		}
	}

	command := restartStep{options: jobops.RestartOptions{InPlace: true, FailsIfUnproven: st.wait}, timeout: st.timeout}
	if err := p.restartWithEdits(&sc, command, filter(jobs, needsStart), services, edits); err != nil {
		return sc, err
	}
	if st.wait {
		sc.add(healthStep{timeout: st.timeout}, namesOf(filter(jobs, keepsRunning)))
	} else {
		sc.add(waitStep{timeout: cmp.Or(st.timeout, secondsOf(jobops.DefaultTimeout))}, namesOf(filter(jobs, isStarting)))
	}
	return sc, nil
}

// stop returns the script that stops these services, or all, with command.
// Jobs that are already stopped are included, because no disk may have stored their stop yet.
func (p *project) stop(command stopStep, services []string) (sc script) {
	sc.add(command, p.inStopOrder(filter(p.selected(services), func(j api.Job) bool { return !isStep(j) }))...)
	return sc
}

func newStopCommand(s *session) *cobra.Command {
	var timeout seconds
	cmd := &cobra.Command{
		Use:   "stop [SERVICE...]",
		Short: "Stop the services, and keep their jobs",
		Long: `Stop services in reverse dependency order. Only their volumes are guaranteed to be kept: they may
restart in new containers on other nodes. To start them again: orch compose start`,
		Example: "  orch compose stop\n  orch compose stop -t 60 worker",
	}
	stopTimeoutFlag(cmd.Flags(), &timeout)
	return s.translated(cmd, func(p *project, services []string) (script, error) {
		return p.stop(stopStep{timeout: timeout}, services), nil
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
		Short: "Restart services without applying Compose file changes",
		Long: `Restart services one task at a time, and wait until they are running. A scheduled service runs
immediately only if you name it. To apply changes to the Compose file: orch compose up

Tasks keep their containers, unless you have edited a copied file, a config or a secret. The
service then gets the new content in new containers, as a release that you can roll back. Files
are sent only from the computer and directory of the service's last deploy.`,
		Example: "  orch compose restart web",
	}
	cmd.Flags().BoolVar(&r.noDeps, "no-deps", false, "do not restart the services that have restart: true in their depends_on")
	stopTimeoutFlag(cmd.Flags(), &r.stopTimeout)
	return s.translated(cmd, func(p *project, named []string) (script, error) { return r.translate(s, cmd, p, named) })
}

func (r *restart) translate(s *session, cmd *cobra.Command, p *project, named []string) (sc script, _ error) {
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
		up := append([]string{"orch compose up -d"}, named...) // a service of another profile has to be named
		sc.report().Warnf("no services to restart; to deploy them, run: %s", strings.Join(up, " "))
	}

	edits, err := s.readEdits(cmd, p, jobs)
	if err != nil {
		return sc, err
	}

	command := restartStep{options: jobops.RestartOptions{InPlace: true}, stopTimeout: r.stopTimeout}
	err = p.restartWithEdits(&sc, command, jobs, named, edits)
	return sc, err
}

func newScaleCommand(s *session) *cobra.Command {
	u := &up{source: &s.source, detach: true, noRecreate: true}
	cmd := &cobra.Command{
		Use:     "scale SERVICE=N...",
		Short:   "Scale services until the next up",
		Example: "  orch compose scale web=3 worker=2",
		Args:    cli.SomeNames,
	}
	cmd.Flags().BoolVar(&u.noDeps, "no-deps", false, "do not start dependencies")
	return s.command(cmd, func(cmd *cobra.Command, sizes []string) error {
		var services []string
		for _, size := range sizes {
			service, _, ok := strings.Cut(size, "=")
			if !ok {
				return exit.Usagef("invalid argument %.80q: expected SERVICE=N, such as web=3", size)
			}
			services = append(services, service)
		}
		u.scale = sizes
		return s.playFor(cmd, services, func(p *project, named []string) (script, error) { return u.translate(s, cmd, p, named) })
	})
}
