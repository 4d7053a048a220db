package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

type runCommand struct {
	env             *console.Env
	request         jobops.Run
	spec            jobspec.Flags
	format          cli.FormatFlags
	timeout, stable jobspec.Seconds
	like            string
}

// NewRunCommand returns the command orch run.
func NewRunCommand(env *console.Env) *cobra.Command {
	r := &runCommand{
		env: env, spec: jobspec.Flags{LookupEnv: env.LookupEnv, Stdin: env.Stdin, ShellWord: cli.ShellWord},
		timeout: jobspec.Seconds(jobops.DefaultRunTimeout), stable: jobspec.Seconds(progress.DefaultStable),
	}
	cmd := &cobra.Command{
		Use:        "run [flags] IMAGE [CMD...]",
		SuggestFor: []string{"create", "submit"},
		Short:      "Create a job and wait until it runs",
		Long: `Flags go before IMAGE. Ctrl-C stops waiting but does not stop the job. With -i, -t or --rm, the
program runs in the foreground instead, and the job is removed afterwards.

Details:
Unsupported docker run flags, such as --dns, are ignored with a warning. A service counts as running once
all its tasks have run for the --stable duration. For a batch job, the command waits until the job is complete.

A task that fails is retried on another node. If it fails on three nodes, or on every eligible
node, the command prints the reason and exits with code 6. A batch task is tried three times,
and a scheduled run once; see --max-attempts.

With --schedule, the job runs at the given times, and the command does not wait. A run is skipped
if the previous run is still in progress. If runs were missed because no node was up, only the
latest is run afterwards. Use orch stop to pause the schedule, and orch restart to run the job now.

If no node has capacity, the command prints the reason and exits. The job is kept, and starts when
capacity is available.

In the foreground, the program runs on any node with capacity, like docker run without -d.
The command returns the program's exit code, or 125 if orch fails.

--like JOB does the same with the image, variables, mounts and networks of an existing job, like
docker compose run; omit IMAGE. If that job is running and writes to a volume or directory, a
command is required, so that its program does not run twice on the same data.
With -d, the command runs once in the background, and its job is kept until you remove it.
In a Compose project directory, --like also accepts a job from the file, or a service with a profile.`,
		Example: `  orch run --name web --replicas 3 -p 80:80 -m 256m nginx:1.27
  orch run --name db -p 127.0.0.1:6379:6379 redis:8  # local connections only
  orch run --driver process --name tick -- sh -c 'while sleep 1; do date; done'
  orch run --name nas --domain nas.lan,to=http://192.168.1.20:5000,allow=private
  orch run -f job.yaml --replicas 5
  orch run --dry-run -f job.json
  orch run --schedule "0 3 * * *" --time-zone Europe/Berlin backup:1
  orch run --rm -it debian:13 bash
  orch run --like shop-web -- python manage.py migrate`,
		RunE: r.run,
	}
	cmd.SetHelpFunc(helpOfRun)
	f := cmd.Flags()
	f.SetInterspersed(false)
	registerSpec(f, &r.spec, r.spec.DefineAll())
	f.BoolVarP(&r.request.Detach, "detach", "d", false, "do not wait for the job")
	f.BoolVar(&r.request.WaitForRoom, "wait", false, "wait for free capacity")
	f.Var(&r.timeout, "timeout", "how long to wait\n0 means no timeout")
	f.Var(&r.stable, "stable", "minimum uptime to wait for\nall tasks must stay up this long before the job counts as running")
	f.BoolVar(&r.request.DryRun, "dry-run", false,
		"preview without changing anything\nshows where the tasks would run (or why not) and with which data")
	cli.WithoutDataFlag(cmd, &r.request.WithoutData)
	f.BoolVarP(&r.request.Stdin, "interactive", "i", false, "attach stdin\nwith -d, keep stdin open without input")
	f.BoolVarP(&r.request.TTY, "tty", "t", false, "allocate a terminal\nit is attached to yours unless -d is given")
	f.BoolVar(&r.request.Remove, "rm", false, "run in the foreground, then remove the job")
	f.StringVar(&r.like, "like", "", "run a one-off command configured like `JOB`")
	f.StringVar(&r.request.IfMatch, "if-match", "", "replace the job if its `ETAG` matches; * matches any")
	r.format.Register(cmd, "name")
	completeLike(env, cmd)
	return cmd
}

func (r *runCommand) run(cmd *cobra.Command, args []string) error {
	warnOfServiceAsImage(r.env, cmd, args)
	if err := cli.CheckFormat[api.Job](&r.format, r.env, cmd); err != nil {
		return err
	}

	run := &r.request
	if run.Remove && run.Detach {
		return &exit.UsageError{Text: "--rm and -d cannot be used together", Hint: DockerFlagHints["rm"]}
	}

	run.Session = cli.NewSession(r.env, cmd)
	run.Results = r.format.Destination(r.env, cmd)
	run.Spec = &r.spec
	run.Words = args
	run.WordsWarning = flagsAfterImage(cmd, args)
	run.Stable = time.Duration(r.stable)
	run.Timeout = cli.Timeout(cmd, time.Duration(r.timeout))
	run.StdinChosen = cmd.Flags().Changed("interactive")
	run.TTYChosen = cmd.Flags().Changed("tty")

	if r.like != "" {
		for _, name := range []string{"file", "type", "driver"} {
			if cmd.Flags().Changed(name) {
				r.env.Report().Warnf("--%s is ignored with --like", name)
			}
		}

		like, err := run.FindLike(cmd.Context(), cli.JobOfService(r.env, cmd, r.like))
		if err != nil {
			return err
		}
		run.Like = &like
	}
	return run.Do(cmd.Context())
}

// registerSpec adds flags, which spec has defined, to set.
func registerSpec(set *pflag.FlagSet, spec *jobspec.Flags, flags []jobspec.Definition) {
	for _, f := range flags {
		switch v := f.Value.(type) {
		case *string:
			set.StringVarP(v, f.Name, f.Short, *v, f.Help)
		case *[]string:
			set.StringArrayVarP(v, f.Name, f.Short, *v, f.Help)
		case *bool:
			set.BoolVarP(v, f.Name, f.Short, *v, f.Help)
		case *int:
			set.IntVarP(v, f.Name, f.Short, *v, f.Help)
		case *int64:
			set.Int64VarP(v, f.Name, f.Short, *v, f.Help)
		case *float64:
			set.Float64VarP(v, f.Name, f.Short, *v, f.Help)
		case pflag.Value:
			set.VarP(v, f.Name, f.Short, f.Help)
		}
		set.Lookup(f.Name).Hidden = f.Help == ""
	}

	set.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(jobspec.Synonyms[name], name))
	})
	spec.Given = set.Changed
}

// attendedFlags are the flags with which orch run attaches the program to the user's standard streams.
var attendedFlags = []string{"interactive", "tty", "rm", "like"}

// RunsCommand reports whether cmd passes on the exit code of a program, as orch exec and orch run -it do. Its own errors then have
// exit code 125.
func RunsCommand(cmd *cobra.Command) bool {
	return cmd.Name() == "exec" || cmd.Name() == "run" && !cmd.Flags().Changed("detach") &&
		slices.ContainsFunc(attendedFlags, cmd.Flags().Changed)
}

// completeLike has a shell offer for --like of cmd the services of the Compose file, deployed or not, and the jobs of the cluster.
func completeLike(env *console.Env, cmd *cobra.Command) {
	if env.NoCompletion {
		return
	}
	complete := func(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		services := cli.CompleteServices(cmd.Context(), compose.Source{Environ: env.Environ()}, nil, typed)
		jobs, how := cli.CompleteNames(env, cli.JobName)(cmd, services, typed)
		return append(services, jobs...), how
	}
	_ = cmd.RegisterFlagCompletionFunc("like", complete) // fails only if there is no such flag
}
