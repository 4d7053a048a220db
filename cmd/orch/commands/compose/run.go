package compose

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mattn/go-shellwords"
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// run has the flags of orch compose run.
type run struct {
	program
	remove, noDeps, build            bool
	removeOrphans                    bool
	servicePorts, useAliases         bool
	name, pull                       string
	withoutData, takeOver            bool
	entrypoint                       *string // nil keeps that of the service
	labels, ports, volumes, envFiles []string
	capAdd, capDrop                  []string
}

func newRunCommand(s *session) *cobra.Command {
	r := &run{}
	cmd := &cobra.Command{
		Use:   "run [flags] SERVICE [CMD [ARG...]]",
		Short: "Run a one-off command in a new task of a service",
		Long: `Run a one-off command in a new task of a service, as currently defined in the Compose file. The
service need not be deployed. Its image is built if necessary, and its dependencies are started. The
task runs on the node that has its volumes, without ports or domains. Returns the command's exit
code.

The task is removed when it exits, as with --rm. With -d, it is kept until you run orch rm.`,
		Example: "  orch compose run --rm web python manage.py migrate\n  orch compose run --rm --no-deps --entrypoint sh web",
	}
	f := cmd.Flags()
	r.register(f)
	f.BoolVar(&r.remove, "rm", false, "remove the task when it exits")
	f.BoolVar(&r.noDeps, "no-deps", false, "do not start dependencies")
	f.BoolVar(&r.build, "build", false, "rebuild the image even if its files have not changed")
	pullFlag(cmd, &r.pull)
	f.StringVar(&r.name, "name", "", "`NAME` of the job")
	f.Func("entrypoint", "run this `COMMAND` instead of the entry point", func(given string) error {
		r.entrypoint = &given
		return nil
	})
	f.StringArrayVar(&r.envFiles, "env-from-file", nil, "read variables from `FILE`, one K=V per line")
	f.StringArrayVarP(&r.labels, "label", "l", nil, "label the container with `K=V`")
	f.StringArrayVarP(&r.volumes, "volume", "v", nil, "also mount `SOURCE:TARGET[:ro]`: a volume, or an absolute path of the task's node")
	f.StringArrayVarP(&r.ports, "publish", "p", nil, "publish `PORT:TARGET` on the node of the task")
	f.BoolVarP(&r.servicePorts, "service-ports", "P", false, "publish the ports of the service")
	f.BoolVar(&r.useAliases, "use-aliases", false, "use the network aliases of the service")
	f.StringArrayVar(&r.capAdd, "cap-add", nil, "add a Linux `CAPABILITY`")
	f.StringArrayVar(&r.capDrop, "cap-drop", nil, "drop a Linux `CAPABILITY`")
	f.BoolVar(&r.removeOrphans, "remove-orphans", false,
		"first remove exited one-off commands, and services that are no longer in the Compose file")
	overrideFlags(cmd, &r.withoutData, &r.takeOver)
	cosmetic(f, "quiet,q", "quiet-build", "quiet-pull")
	return s.command(cmd, func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return exit.Usagef("a service is required: %s", cmd.UseLine())
		}
		if r.detach && r.remove {
			return notSupported("--rm with -d", "omit --rm, and remove the job later: orch rm JOB")
		}
		if err := r.resolveVolumes(s, cmd); err != nil {
			return err
		}
		if r.removeOrphans {
			if err := s.playFor(cmd, args[:1], withoutOrphans); err != nil {
				return err
			}
		}

		job, err := r.prepare(s, cmd, args[0])
		if err != nil {
			return err
		}

		sc, err := r.translate(job, args[0], commandOf(args), s.hasTerminal())
		if err != nil {
			return err
		}
		return s.play(cmd.Context(), cmd, sc)
	})
}

// withoutOrphans returns the script that removes the project's orphans, except the one-off commands that still run.
func withoutOrphans(p *project, _ []string) (sc script, _ error) {
	goes := func(job api.Job) bool { return !deploy.IsOneOff(job) || hasEnded(job) }
	sc.add(removeStep{}, namesOf(filter(p.orphans(), goes)))
	return sc, nil
}

// resolveVolumes gives each volume of -v that the files declare the name that it has in the cluster, and warns of paths.
func (r *run) resolveVolumes(s *session, cmd *cobra.Command) error {
	if len(r.volumes) == 0 {
		return nil
	}

	file, err := compose.Load(cmd.Context(), s.sourceOf(nil))
	if err != nil {
		return unreadable(err)
	}

	for i, mount := range r.volumes {
		source, rest, _ := strings.Cut(mount, ":")
		if declared, ok := file.Volumes[source]; ok {
			r.volumes[i] = declared.Name + ":" + rest
		} else if path.IsAbs(source) {
			s.env.Report().Warnf("-v mounts %s from the node that runs the task, which may not be this host", source)
		}
	}
	return nil
}

// prepare builds the image of a service, starts what it depends on, and returns its job.
func (r *run) prepare(s *session, cmd *cobra.Command, service string) (job api.Job, err error) {
	pull, err := pullPolicy(r.pull)
	if err != nil {
		return job, err
	}

	build := deploy.BuildOptions{Force: r.build, Progress: s.buildProgress(cmd, "quiet", "quiet-build", "quiet-pull")}
	options := deploy.Options{
		DryRun: s.dryRun, NoDeps: r.noDeps, Build: build, Pull: pull,
		WithoutData: r.withoutData, TakeOver: r.takeOver,
	}
	oneOff := deploy.OneOff{Source: s.sourceOf(nil), Service: service, Options: options, StartsDependencies: true}
	return s.invocation(cmd).deployer().PrepareOneOff(cmd.Context(), oneOff)
}

// translate returns a script with one step, which runs command like job, that of service.
func (r *run) translate(job api.Job, service string, command []string, terminal bool) (sc script, _ error) {
	if !r.detach && !r.remove && r.name != "" {
		sc.report().Warnf("job %s will be removed when its command exits, even without --rm", r.name)
	}

	next := runStep{like: job, command: command, streams: r.streams(terminal), withoutData: r.withoutData}
	next.overrides = jobspec.Overrides{
		Name: r.name, User: r.user, Workdir: r.workdir, Env: r.variables, EnvFiles: r.envFiles, ContainerLabels: r.labels,
		Volumes: r.volumes, Publish: r.ports, CapAdd: r.capAdd, CapDrop: r.capDrop,
	}
	if r.servicePorts {
		next.servicePorts = job.Ports
	}

	if r.useAliases {
		next.overrides.Aliases = append([]string{service}, filter(job.Aliases, func(a string) bool { return a != service })...)
	}
	if r.entrypoint != nil { // orch run takes a single program, as docker run does
		words, err := shellwords.Parse(*r.entrypoint)
		if err != nil {
			return sc, exit.Usagef("--entrypoint %.80q: %s", *r.entrypoint, err)
		}
		if len(words) == 0 {
			words = []string{""}
		}
		next.overrides.Entrypoint = &words[0]
		next.command = slices.Concat(words[1:], command)
	}

	sc.steps = []step{next}
	return sc, nil
}

// A runStep is orch run --like, for a job that need not be stored.
type runStep struct {
	like         api.Job
	command      []string
	overrides    jobspec.Overrides
	servicePorts []api.Port // published besides those of overrides
	streams      streams
	withoutData  bool
}

func (s runStep) run(ctx context.Context, in invocation) error {
	o := s.overrides
	for _, port := range s.servicePorts {
		if port.Ingress() {
			o.Ingress = append(o.Ingress, portText(port))
		} else {
			o.Publish = append(o.Publish, portText(port))
		}
	}

	env := in.session.Env
	request := jobops.Run{
		Session: in.session, Results: output.NamesTo(env.Stdout),
		Spec: o.Flags(env.LookupEnv), Words: s.command, Like: &s.like, WithoutData: s.withoutData,
		Detach: s.streams.detach, Stdin: s.streams.stdin, TTY: s.streams.tty, TTYChosen: true,
		Timeout: progress.Timeout{Limit: jobops.DefaultRunTimeout}, Stable: progress.DefaultStable,
	}
	return request.Do(ctx)
}

func (s runStep) commandLine() line {
	o := s.overrides
	l := line{"run"}.value("like", s.like.Name).withStreams(s.streams).
		value("env", o.Env...).value("user", o.User).value("workdir", o.Workdir).value("name", o.Name).
		value("env-file", o.EnvFiles...).value("container-label", o.ContainerLabels...).value("volume", o.Volumes...).
		value("publish", o.Publish...).value("cap-add", o.CapAdd...).value("cap-drop", o.CapDrop...).
		flag("without-data", s.withoutData)

	for _, port := range s.servicePorts {
		flag := "publish"
		if port.Ingress() {
			flag = "ingress"
		}
		l = l.value(flag, portText(port))
	}

	l = l.value("network-alias", o.Aliases...)
	if o.Entrypoint != nil {
		l = l.with("--entrypoint=" + *o.Entrypoint)
	}
	return l.with("--").with(s.command...)
}

// portText returns port as [ADDRESS:]HOST:TARGET/PROTOCOL.
func portText(port api.Port) string {
	published := strconv.Itoa(port.Published)
	if port.HostIP != "" {
		published = net.JoinHostPort(port.HostIP, published)
	}
	return fmt.Sprintf("%s:%d/%s", published, port.Target, cmp.Or(port.Protocol, "tcp"))
}
