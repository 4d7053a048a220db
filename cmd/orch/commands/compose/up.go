package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

// up has the flags of orch compose up.
type up struct {
	source *compose.Source

	detach, wait                    bool
	build, noBuild, noDeps          bool
	forceRecreate, noRecreate       bool
	recreateDeps, removeOrphans     bool
	renewVolumes                    bool
	withoutData, takeOver           bool
	pull                            string
	progress                        deploy.BuildProgress
	waitTimeout, stopTimeout        seconds
	scale                           []string
	abortOnExit, abortOnFailure     bool
	exitCodeFrom                    string
	attach, noAttach                []string
	attachDeps, noPrefix, withTimes bool
}

func newUpCommand(s *session) *cobra.Command {
	u := &up{source: &s.source}
	cmd := &cobra.Command{
		Use:   "up [SERVICE...]",
		Short: "Deploy the services, and follow their output",
		Long: `Deploy the services, like orch deploy, and follow their output until they exit. Ctrl-C stops them,
including services that were already running. With -d, they run in the background.

Unlike docker compose, up waits until the services are running, and exits with code 6 if one fails.
It rebuilds an image whenever its files have changed, and replaces tasks in a rolling update.

With -V, all tasks of a service with anonymous volumes stop before the new ones start. The old
volumes can be restored for 24 hours: see orch volume restore.

With --abort-on-container-exit, --abort-on-container-failure or --exit-code-from, services without a
restart policy are not restarted after a failure, until the next up. The successful exit of a
service that others wait for does not abort the command.`,
		Example: `  orch compose up -d --build --remove-orphans
  orch compose up -d --no-deps --force-recreate web
  orch compose up --exit-code-from tests`,
	}
	f := cmd.Flags()
	f.BoolVarP(&u.detach, "detach", "d", false, "run the services in the background")
	f.BoolVar(&u.wait, "wait", false, "also wait until the health checks pass; implies -d")
	secondsFlag(f, &u.waitTimeout, "wait-timeout", "", "how many `SECONDS` to wait for each service (default 600)")
	f.BoolVar(&u.build, "build", false, "rebuild images even if their files have not changed")
	f.BoolVar(&u.noBuild, "no-build", false, "do not build images")
	pullFlag(cmd, &u.pull)
	f.BoolVar(&u.noDeps, "no-deps", false, "do not deploy the dependencies of the named services")
	f.BoolVar(&u.forceRecreate, "force-recreate", false, "replace the tasks, even if nothing has changed")
	f.BoolVar(&u.recreateDeps, "always-recreate-deps", false, "replace the tasks of the named services' dependencies")
	f.BoolVarP(&u.renewVolumes, "renew-anon-volumes", "V", false, "recreate the services with new anonymous volumes, and delete the old ones")
	f.BoolVar(&u.noRecreate, "no-recreate", false, "start existing services without updating them")
	f.BoolVar(&u.removeOrphans, "remove-orphans", false, "remove the services that are no longer in the Compose file")
	f.StringArrayVar(&u.scale, "scale", nil, "override the number of replicas: `SERVICE=N`")
	f.BoolVar(&u.abortOnExit, "abort-on-container-exit", false, "stop the services when a task exits, and return its exit code")
	f.BoolVar(&u.abortOnFailure, "abort-on-container-failure", false, "stop the services when a task fails, and return its exit code")
	f.StringVar(&u.exitCodeFrom, "exit-code-from", "", "return the exit code of this `SERVICE`; implies --abort-on-container-exit")
	f.StringArrayVar(&u.attach, "attach", nil, "follow only this `SERVICE`")
	f.StringArrayVar(&u.noAttach, "no-attach", nil, "do not follow this `SERVICE`")
	f.BoolVar(&u.attachDeps, "attach-dependencies", false, "also follow the output of dependencies")
	f.BoolVar(&u.noPrefix, "no-log-prefix", false, "do not prefix lines with the task name")
	f.BoolVar(&u.withTimes, "timestamps", false, "print the time of each line")
	secondsFlag(f, &u.stopTimeout, "timeout", "t", "`SECONDS` to wait before killing tasks when an attached up stops them")
	overrideFlags(cmd, &u.withoutData, &u.takeOver)
	cosmetic(f, "no-color", "quiet-pull", "quiet-build", "menu", "yes,y")
	refuse(f, "no-start", createHint)
	refuse(f, "watch,w", watchHint)
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if err := u.check(); err != nil {
			return err
		}
		u.progress = s.buildProgress(cmd, "quiet-build", "quiet-pull")

		read := s.readOwn
		if u.takeOver {
			read = s.read
		}

		p, err := read(cmd, services)
		if err != nil {
			return err
		}

		sc, err := u.translate(s, cmd, p, services)
		if err != nil {
			return err
		}

		if u.detach || u.wait || s.dryRun {
			return s.play(cmd.Context(), cmd, sc)
		}
		return u.attachment(p, services).run(s, cmd, sc)
	})
}

// overrideFlags adds the flags of orch deploy that the hints of its refusals name.
func overrideFlags(cmd *cobra.Command, withoutData, takeOver *bool) {
	cli.WithoutDataFlag(cmd, withoutData)
	cmd.Flags().BoolVar(takeOver, "take-over", false, "update a project that was deployed from another directory or repository")
}

// pullFlag adds --pull to cmd, with the policies of docker compose.
func pullFlag(cmd *cobra.Command, policy *string) {
	cmd.Flags().StringVar(policy, "pull", "", "`WHEN` to pull images: always, missing or never (default: pull_policy)")
}

// pullPolicy returns the value of --pull as package deploy takes it.
func pullPolicy(given string) (deploy.PullPolicy, error) {
	if given == "" || given == "policy" {
		return deploy.PullAsWritten, nil
	}
	return deploy.PullPolicy(given), cli.CheckChoice("--pull", given, "always", "missing", "never")
}

func (u *up) aborts() bool { return u.abortOnExit || u.abortOnFailure || u.exitCodeFrom != "" }

// check refuses the flags that exclude each other.
func (u *up) check() error {
	switch {
	case (u.detach || u.wait) && u.aborts():
		return exit.Usagef("-d and --wait cannot be used with --abort-on-container-exit, --abort-on-container-failure or --exit-code-from")
	case u.noRecreate && (u.forceRecreate || u.recreateDeps || u.renewVolumes):
		return exit.Usagef("--no-recreate cannot be used with --force-recreate, --always-recreate-deps or --renew-anon-volumes")
	case u.build && u.noBuild:
		return exit.Usagef("--build and --no-build cannot be used together")
	}
	return nil
}

// services returns the services that up starts if these are named.
func (u *up) services(p *project, named []string) []string {
	switch {
	case len(named) == 0:
		return p.file.ServiceNames()
	case u.noDeps:
		return named
	}
	return p.withDependencies(named)
}

// deployStep returns the deploy with the options that hold for any choice of services.
func (u *up) deployStep(p *project, pull deploy.PullPolicy) deployStep {
	source := *u.source
	source.Files, source.Profiles, source.EnvFiles = nonEmpty(source.Files), nonEmpty(source.Profiles), nonEmpty(source.EnvFiles)
	source.NoBuild = u.noBuild

	return deployStep{source: source, timeout: u.waitTimeout, options: deploy.Options{
		Build: deploy.BuildOptions{Force: u.build, Progress: u.progress},
		Pull:  pull, Prune: u.removeOrphans || p.isSet("COMPOSE_REMOVE_ORPHANS"),
		WaitHealthy: u.wait, NoRestart: u.aborts(), WithoutData: u.withoutData, TakeOver: u.takeOver,
	}}
}

func (u *up) translate(s *session, cmd *cobra.Command, p *project, named []string) (sc script, _ error) {
	if p.file == nil {
		return sc, exit.Usagef("%s", p.unread)
	}

	all := u.services(p, named)
	for _, name := range slices.Concat(u.attach, []string{u.exitCodeFrom}) {
		if name != "" && !slices.Contains(all, name) {
			return sc, exit.Usagef("%.80s is not among the services being started: %s", name, strings.Join(all, ", "))
		}
	}

	pull, err := pullPolicy(u.pull)
	if err != nil {
		return sc, err
	}

	next := u.deployStep(p, pull)
	if u.noRecreate && len(p.selected(all)) > 0 {
		edits, err := s.readEdits(cmd, p, filter(p.selected(all), needsStart))
		if err != nil {
			return sc, err
		}
		return u.withoutRecreating(p, all, next, edits)
	}

	if u.stopTimeout.given && (u.detach || u.wait) {
		sc.report().Warnf("--timeout is ignored: a task that is replaced gets the stop_grace_period of its service")
	}

	if u.aborts() {
		u.rewind(&sc, p, all)
	}

	next.source.Services, next.scale = named, u.scale
	next.options.Recreate, next.options.NoDeps = u.forceRecreate || u.renewVolumes, u.noDeps
	next.options.RenewVolumes = u.renewVolumes
	next.options.RecreateDeps = u.recreateDeps && !next.options.Recreate
	if u.recreateDeps && next.options.Recreate && len(named) > 0 {
		next.source.Services = all
	}
	next.options.RerunCompleted = true
	next.options.PruneFlag = "--remove-orphans"
	sc.steps = append(sc.steps, next)
	return sc, nil
}

// rewind adds to sc what lets those of services run again that have ended, since up would wait in vain for their next end. A deploy
// starts each service that is stopped, but repeats no batch job.
func (u *up) rewind(sc *script, p *project, services []string) {
	ended := filter(p.selected(services), func(j api.Job) bool { return hasEnded(j) && !isStep(j) && j.Schedule == "" })
	sc.add(stopStep{}, namesOf(filter(ended, func(j api.Job) bool { return j.Type != api.BatchJob && !isStopped(j) })))
	sc.add(removeStep{}, namesOf(filter(ended, func(j api.Job) bool { return j.Type == api.BatchJob && p.serviceOf(j) == u.exitCodeFrom })))
}

// withoutRecreating returns the script for --no-recreate. It starts and scales those of services that have jobs, and deploys the others.
func (u *up) withoutRecreating(p *project, services []string, next deployStep, edits editsByJob) (sc script, _ error) {
	command := restartStep{options: jobops.RestartOptions{InPlace: true, FailsIfUnproven: u.wait}}
	if err := p.restartWithEdits(&sc, command, filter(p.selected(services), needsStart), nil, edits); err != nil {
		return sc, err
	}

	missing := filter(services, func(service string) bool { return len(p.selected([]string{service})) == 0 && !p.file.IsStep(service) })
	var sizes []string
	for _, size := range u.scale {
		service, tasks, _ := strings.Cut(size, "=")
		if slices.Contains(missing, service) {
			next.scale = append(next.scale, size)
		} else {
			sizes = append(sizes, fmt.Sprintf("%s=%s", p.jobName(service), tasks))
		}
	}

	sc.add(scaleStep{}, sizes)
	if len(missing) > 0 {
		next.source.Services, next.onlyMissing = missing, true
		sc.steps = append(sc.steps, next)
	} else if u.removeOrphans {
		sc.add(removeStep{}, namesOf(p.orphans()))
	}

	if u.wait {
		sc.add(healthStep{timeout: u.waitTimeout}, namesOf(filter(p.selected(services), keepsRunning)))
	}
	return sc, nil
}

// attachment returns what up does without -d, once it has begun to deploy.
func (u *up) attachment(p *project, named []string) attachment {
	followed := u.services(p, named)
	switch {
	case len(u.attach) > 0:
		followed = u.attach
	case len(named) > 0 && !u.attachDeps:
		followed = named
	}

	followed = filter(followed, func(service string) bool {
		wanted := p.enabled()[service].Attach
		return (wanted == nil || *wanted || len(u.attach) > 0) && !slices.Contains(u.noAttach, service)
	})
	return attachment{
		project: p, named: named, followed: followed,
		logs: jobops.Logs{Tail: "all", NoPrefix: u.noPrefix, Timestamps: u.withTimes},
		stop: stopStep{timeout: u.stopTimeout},
		abort: abort{
			onFailure: u.aborts(), onSuccess: u.abortOnExit || u.exitCodeFrom != "",
			watched: u.services(p, named), codeFrom: u.exitCodeFrom,
		},
	}
}
