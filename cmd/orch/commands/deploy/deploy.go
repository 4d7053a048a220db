// Package deploy has the command orch deploy. It turns flags and arguments into a [deploy.Request]; package deploy does the work.
package deploy

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// A command holds the flags of orch deploy.
type command struct {
	env     *console.Env
	source  compose.Source
	options deploy.Options
	format  cli.FormatFlags
	pull    pullFlag
	scales  scaleFlag
	canary  int
	timeout jobspec.Seconds

	progress string
	quiet    bool
}

// NewCommand returns the command orch deploy.
func NewCommand(env *console.Env) *cobra.Command {
	d := &command{env: env, timeout: jobspec.Seconds(deploy.DefaultTimeout)}
	cmd := &cobra.Command{
		Use:        "deploy [FILE|SERVICE...]",
		SuggestFor: []string{"up", "compose", "stack"},
		Short:      "Deploy a Compose project to the cluster",
		Long: `Deploy compose.yaml or FILE, and wait until the project is running. With SERVICE, only that service
and its dependencies are deployed. Deploy again to apply changes. To undo: orch rollback -p PROJECT

Writable directories are not uploaded. Missing directories are created empty on the node.

Details:
Without FILE, orch looks for compose.yaml or docker-compose.yml in the current directory and its parents. A file
takes precedence over a service of the same name. Flags such as --scale and --build-arg apply to this deploy only.

Each service becomes a job: web in the project shop is the job shop-web. In the project directory,
other commands also accept the service name: orch logs web. Services reach each other by name, and
their ports are published on every node. Locally built images are copied to the nodes, as are mounted
files and read-only directories with files, if they are in the project's directory or git repository.
Any other bind mount pins the service to this host, which must allow it (orch start --allow
host-mounts).

To deploy such a service from a laptop or CI, specify a project directory on a node: add
x-orch-node-directory: n1:/srv/shop at the top of the file, or pass --node-directory every time.
./data then means /srv/shop/data on n1, ../logs means /srv/logs, and absolute paths refer to n1.
Missing directories are created empty: only the project's files and read-only directories are
uploaded. The deploy is refused if an empty directory would replace a service's current one.
Uploading locally built images requires an admin token.

Deploying again applies changes, starts stopped services and retries failed ones. Unsupported
settings are reported with their line numbers. If the project would not work, nothing is changed.

A new service is refused if it would write to the same data as docker compose, or as a service that
is no longer in the file. The error explains how to stop the other writer.

Each deploy that changes something creates a release. List releases with orch history -p, and return
to an earlier one with orch rollback -p. Deploys of the same project run one at a time.

If a service fails or no node has capacity for it, the services that depend on it are not changed.
Exit codes are the same as for orch run.`,
		Example: `  orch deploy
  orch deploy web                             # and what web depends on
  orch deploy --no-deps --force-recreate web  # new tasks for web alone
  orch deploy compose.yaml production.yaml --prune
  orch deploy --dry-run
  orch ps -p shop                             # the tasks of the project
  orch rm -p shop --volumes                   # remove it with its data`,
		RunE:              d.run,
		ValidArgsFunction: d.completeArguments,
	}
	d.register(cmd)
	return cmd
}

func (d *command) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&d.source.Files, "file", "f", nil, "Compose `FILE` to read, or - for stdin; later files override earlier ones")
	f.StringVarP(&d.source.Project, "project", "p", "", "project `NAME` (default: the name in the Compose file, or the directory name)")
	f.StringArrayVar(&d.source.Profiles, "profile", nil, "enable the services of this `PROFILE`; * enables all")
	f.StringArrayVar(&d.source.EnvFiles, "env-file", nil, "read Compose variables from `FILE` instead of .env")
	f.StringVar(&d.source.ProjectDir, "project-directory", "",
		"base `DIR` for relative paths and .env (default: directory of the first file)")
	f.StringVar(&d.source.NodeDir, "node-directory", "",
		"project directory on a node, as `NODE:DIR`, for bind mounts such as ./data")

	// A dry run of orch compose up prints these flags. They are hidden, since that command is the documented way to ask for them.
	f.StringArrayVar(&d.source.Services, "service", nil, "deploy this `SERVICE`, even if a file has the same name")
	f.BoolVar(&d.options.WaitHealthy, "wait", false, "wait until the health checks of all services pass")
	f.BoolVar(&d.options.NoRestart, "no-restart", false,
		"do not restart or roll back a failed service, unless the Compose file requires it")
	for _, name := range []string{"service", "wait", "no-restart"} {
		f.Lookup(name).Hidden = true
	}

	f.BoolVar(&d.options.NoDeps, "no-deps", false, "do not deploy the dependencies of the named services")
	f.BoolVar(&d.options.Recreate, "force-recreate", false,
		"replace the tasks of the named services (default: all), even if nothing changed")
	f.Var(&d.scales, "scale", "override the number of replicas: `SERVICE=N`")
	f.BoolVar(&d.options.DryRun, "dry-run", false, "show what would change and where tasks would run, without changing anything")
	cli.WithoutDataFlag(cmd, &d.options.WithoutData)
	f.BoolVar(&d.options.Prune, "prune", false, "remove services that are no longer in the Compose file")
	f.BoolVar(&d.options.TakeOver, "take-over", false,
		"update a project that was deployed from another directory or repository")

	f.BoolVar(&d.options.Build.Force, "build", false, "rebuild images even if their files have not changed")
	f.StringArrayVar(&d.options.Build.Args, "build-arg", nil,
		"set a build argument: `NAME=VALUE`, or NAME to read it from the environment")
	f.BoolVar(&d.options.Build.NoCache, "no-cache", false, "rebuild all images without the build cache")
	f.BoolVar(&d.source.NoBuild, "no-build", false, "do not build; use the images named in the Compose file")
	d.pull.addTo(f)

	f.IntVar(&d.canary, "canary", 0,
		"update only `N` tasks of each changed service, then wait for orch promote; 0 updates all")
	f.BoolVarP(&d.options.Detach, "detach", "d", false, "wait only for services that others depend on")
	f.BoolVar(&d.options.Atomic, "atomic", false,
		"roll back if a service fails, returns only server errors, or times out")
	cli.WithImageFlag(cmd, &d.options.WithImage, "--atomic")
	f.Var(&d.timeout, "timeout", "how long to wait for each service; 0 waits forever")
	cli.ProgressFlag(f, &d.progress)
	f.BoolVarP(&d.quiet, "quiet", "q", false, "print only warnings, failures and the result (same as --progress quiet)")
	d.format.Register(cmd, "name")
}

func (d *command) run(cmd *cobra.Command, args []string) error {
	if err := d.checkFlags(cmd); err != nil {
		return err
	}

	if d.quiet {
		d.progress = string(deploy.ProgressQuiet)
	}
	mode, err := cli.ApplyProgress(d.env, d.progress)
	if err != nil {
		return err
	}
	d.options.Build.Progress = deploy.BuildProgress(mode)

	deployer := deployview.NewDeployer(cli.NewSession(d.env, cmd), d.format.Destination(d.env, cmd))
	return deployer.Deploy(cmd.Context(), d.request(cmd, args))
}

func (d *command) checkFlags(cmd *cobra.Command) error {
	if err := cli.CheckFormat[api.Job](&d.format, d.env, cmd); err != nil {
		return err
	}

	switch o := d.options; {
	case o.Atomic && o.Detach:
		return exit.Usagef("--atomic cannot be used with -d: the deploy must wait to detect a failure")
	case len(o.WithImage) > 0 && !o.Atomic:
		return exit.Usagef("--with-image requires --atomic")
	case d.source.NoBuild && (o.Build.NoCache || len(o.Build.Args) > 0):
		return exit.Usagef("--no-build cannot be used with --no-cache or --build-arg")
	}
	return nil
}

// request returns what the command line asks for. Each of args is a file, the name of a service, or the value of --pull.
func (d *command) request(cmd *cobra.Command, args []string) deploy.Request {
	o := d.options
	o.Pull = d.pull.policy
	o.Scale = d.scales
	o.Timeout = cli.Timeout(cmd, time.Duration(d.timeout))
	o.MayAsk = true
	if cmd.Flags().Changed("canary") {
		o.Canary = &d.canary
	}

	r := deploy.Request{Source: d.sourceWith(args), Options: o, PolicyOrService: d.pull.detachedValue(args)}
	for _, word := range args { // for habits from docker compose, such as orch deploy up
		r.UsageHint = cmp.Or(cli.DockerCommandHints[word], r.UsageHint)
	}
	return r
}

// sourceWith returns d.source with the files and services in args.
func (d *command) sourceWith(args []string) compose.Source {
	source := deploy.SourceIn(d.env, d.source)
	for _, word := range args {
		if isFile(word) {
			source.Files = append(slices.Clip(source.Files), word)
		} else {
			source.Services = append(slices.Clip(source.Services), word)
		}
	}
	return source
}

// isFile reports whether an argument is meant as a Compose file, and not as a service.
func isFile(word string) bool {
	if info, err := os.Stat(word); err == nil && !info.IsDir() {
		return true
	}
	return word == "-" || strings.ContainsAny(word, `/\`) ||
		slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(word)))
}

// completeArguments has a shell offer the services that begin with what was typed or, if there are none, Compose files.
func (d *command) completeArguments(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	source := d.sourceWith(args)
	offered := cli.CompleteServices(cmd.Context(), source, source.Services, typed)
	if len(offered) == 0 {
		return []cobra.Completion{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
	}
	return offered, cobra.ShellCompDirectiveNoFileComp
}
