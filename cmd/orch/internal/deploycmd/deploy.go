// Package deploycmd has the command orch deploy. It turns flags and arguments into a [deploy.Request]; package deploy does the work.
package deploycmd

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
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deployview"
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
}

// NewCommand returns the command orch deploy.
func NewCommand(env *console.Env) *cobra.Command {
	d := &command{env: env, timeout: jobspec.Seconds(deploy.DefaultTimeout)}
	cmd := &cobra.Command{
		Use:        "deploy [FILE|SERVICE...]",
		SuggestFor: []string{"up", "compose", "stack"},
		Short:      "Run what a Compose file says, on all machines",
		Long: `Run what a Compose file says, on all machines, and wait until it runs. Without FILE, this is
compose.yaml or docker-compose.yml in this directory or one above it, as with docker compose. With
the name of a SERVICE, only that and what it depends on is deployed. A file of that name wins.
Flags such as --scale and --build-arg hold for this deploy: the next one goes by the file again.

Each service becomes a job: web in the project shop is the job shop-web. In the directory of the
file, other commands know it as web, too: orch logs web. Services reach each other by their names,
wherever they run, and their ports are open on every machine. Images that are built here are handed
to the other machines, and so are files that services mount, and directories that they mount
read-only. A service that mounts anything else of this machine runs only here, and the machine has
to allow it (orch start --allow host-mounts).

On a laptop or in CI, name a node for such services, and the directory of the project there:
x-orch-node-directory: n1:/srv/shop at the top of the file, or --node-directory at each deploy.
./data is then /srv/shop/data on n1, ../logs is /srv/logs, and an absolute path is that of n1.
A missing directory is made empty: nothing in ./data is sent, while files and read-only
directories still are. A service that would get an empty directory in place of the one that it
has is refused. Sending the images that a laptop builds needs the token of an admin.

Deploying again changes only what differs, starts what was stopped, and tries again what has
failed. What orch cannot do as the file says is printed with its line. If the project would not
work, nothing is changed.

A new service must not write to data that something else still changes: a service that the file
does not have any more, or docker compose. So deploy refuses it, and says how to end the other one.

Each deploy that changes something is a release: orch history -p lists them, and orch rollback -p
goes back. A second deploy of the project waits for the first.

If a service fails or finds no room, those that depend on it are left as they are. The exit
codes are those of orch run.`,
		Example: `  orch deploy
  orch deploy web                                        # and what web depends on
  orch deploy --no-deps --force-recreate web             # new tasks for web alone
  orch deploy compose.yaml production.yaml --prune
  orch deploy --dry-run
  orch ps -p shop                                        # the tasks of the project
  orch rm -p shop --volumes                              # remove it with its data`,
		RunE:              d.run,
		ValidArgsFunction: d.completeArguments,
	}
	d.register(cmd)
	return cmd
}

func (d *command) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&d.source.Files, "file", "f", nil, "read this `FILE`; later ones change earlier ones, and - is stdin")
	f.StringVarP(&d.source.Project, "project", "p", "", "`NAME` of the project (default: as the file says, or the name of its directory)")
	f.StringArrayVar(&d.source.Profiles, "profile", nil, "also run the services of this `PROFILE`; * is all")
	f.StringArrayVar(&d.source.EnvFiles, "env-file", nil, "read variables for the file from `FILE` in place of .env")
	f.StringVar(&d.source.ProjectDir, "project-directory", "",
		"`DIR` where relative paths begin and .env lies (default: that of the first file)")
	f.StringVar(&d.source.NodeDir, "node-directory", "",
		"mount ./data and the like from `NODE:DIR`, the directory of the project on that node")

	// These are hidden, since orch compose up is the documented way to ask for them.
	f.StringArrayVar(&d.source.Services, "service", nil, "deploy this `SERVICE`, also if a file has its name")
	f.BoolVar(&d.options.WaitHealthy, "wait", false, "wait until the health checks of all services pass")
	f.BoolVar(&d.options.NoRestart, "no-restart", false, "neither restart nor take back a service that fails, unless the file says so")
	for _, name := range []string{"service", "wait", "no-restart"} {
		f.Lookup(name).Hidden = true
	}

	f.BoolVar(&d.options.NoDeps, "no-deps", false, "leave the services as they are on which the named ones depend")
	f.BoolVar(&d.options.Recreate, "force-recreate", false,
		"replace the tasks of the named services, or of all, although nothing has changed")
	f.Var(&d.scales, "scale", "run this many tasks of a service, whatever the file says: `SERVICE=N`")
	f.BoolVar(&d.options.DryRun, "dry-run", false, "change nothing, and say what would change and where the tasks would run")
	cli.WithoutDataFlag(cmd, &d.options.WithoutData)
	f.BoolVar(&d.options.Prune, "prune", false, "remove the services of the project that the file does not have any more")
	f.BoolVar(&d.options.TakeOver, "take-over", false,
		"go on with a project that was deployed from another place, as after its directory was moved")

	f.BoolVar(&d.options.Build.Force, "build", false, "also build images again whose files have not changed")
	f.StringArrayVar(&d.options.Build.Args, "build-arg", nil,
		"give all builds this argument: `NAME=VALUE`, or NAME for the value that it has here")
	f.BoolVar(&d.options.Build.NoCache, "no-cache", false, "build all images again, without the cache of the builder")
	f.BoolVar(&d.source.NoBuild, "no-build", false, "build nothing: pull the images of the file, as for a copy without its sources")
	d.pull.addTo(f)

	f.IntVar(&d.canary, "canary", 0,
		"replace only `N` tasks of each changed service that has more, and wait for orch promote; 0 replaces all")
	f.BoolVarP(&d.options.Detach, "detach", "d", false, "wait only for services on which others depend")
	f.BoolVar(&d.options.Atomic, "atomic", false,
		"go back to the last good release if a service fails, answers only with errors, or the time is up")
	cli.WithImageFlag(cmd, &d.options.WithImage, "--atomic")
	f.Var(&d.timeout, "timeout", "how long to wait for each service; 0 waits for ever")
	d.format.Register(cmd, "name")
}

func (d *command) run(cmd *cobra.Command, args []string) error {
	if err := d.checkFlags(cmd); err != nil {
		return err
	}

	deployer := deployview.NewDeployer(cli.NewSession(d.env, cmd), d.format.Destination(d.env, cmd))
	return deployer.Deploy(cmd.Context(), d.request(cmd, args))
}

func (d *command) checkFlags(cmd *cobra.Command) error {
	if err := cli.CheckFormat[api.Job](&d.format, d.env, cmd); err != nil {
		return err
	}

	switch o := d.options; {
	case o.Atomic && o.Detach:
		return exit.Usagef("--atomic and -d do not go together: only a deploy that waits sees a failure")
	case len(o.WithImage) > 0 && !o.Atomic:
		return exit.Usagef("--with-image needs --atomic")
	case d.source.NoBuild && (o.Build.NoCache || len(o.Build.Args) > 0):
		return exit.Usagef("--no-build builds nothing, so --no-cache and --build-arg do not go with it")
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
