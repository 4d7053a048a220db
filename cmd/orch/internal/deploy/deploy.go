package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// defaultTimeout is how long a deploy waits for each service.
const defaultTimeout = 10 * time.Minute

// A purpose is what a command does to a project.
type purpose int

const (
	toDeploy purpose = iota
	toRollBack
	toPromote
	toPull
)

// String returns the verb that errors have for p.
func (p purpose) String() string {
	return [...]string{toDeploy: "deploy", toRollBack: "roll back", toPromote: "promote", toPull: "pull the images of"}[p]
}

// A command holds the flags and the state of one run of orch deploy, of a [Rollback] or of a [Promotion].
type command struct {
	env                   *cli.Env
	purpose               purpose
	source                compose.Source
	format                cli.FormatFlags
	dryRun, prune, detach bool
	takeOver              bool
	withoutData           bool
	allHealthy, noRestart bool
	noDeps, recreate      bool
	pull                  pullFlag
	builds                buildFlags
	scales                scaleFlag
	canary                int
	atomic                bool
	withImage             []string
	timeout               jobspec.Seconds

	project    *compose.Project // nil in a rollback and a promotion
	plan       compose.Plan
	dir        string               // the project's directory
	jobs       map[string]api.Job   // the project's jobs that the cluster has already, by name
	others     []api.Job            // the jobs outside the project
	self       api.Node             // the node that answers the requests; zero until a step needs it
	host       api.Node             // the node whose paths the services mount: that of the plan's NodeDir, or else self
	remote     bool                 // self is not this machine, as on a laptop or in CI
	needs      []string             // what host has to allow (orch start --allow) for the services placed on it
	stopBefore map[string][]string  // by job: the orphans that write to its data, and must stop before it starts
	steps      map[string][]api.Job // by job: the steps of its pre_start
	followed   map[string]bool      // the jobs that have changed with their secrets, see setSecrets
	ports      portHandover

	restartsExited bool // a one-off command restarts dependencies that have exited, as with docker compose

	newPasswords bool     // the command has set a secret that the option auth of a domain names
	inForce      []string // those of these secrets that have replaced the passwords of a domain

	allServices []compose.Service      // all services of the files if only some are deployed, else nil
	prebuilt    []prebuilt             // what --no-build takes from this machine
	newDirs     []hostPath             // directories to make on other machines
	passwords   []compose.Value        // what sendValues has left for setPasswords
	newVolumes  []placement.NewVolumes // volumes to create before any service starts

	lock      *projectLock                   // nil if no release is recorded
	commit    string                         // of the git checkout with the files
	subject   string                         // of that commit
	described map[string]api.DeployedService // by job: what the release says of its service
	releases  []api.ProjectRelease           // of the project, once the command has ended its own

	target     *api.ProjectRelease // what a rollback goes back to, also that of --atomic
	migrations []string            // the jobs that a rollback does not run again
	keptValues []string            // the jobs that a rollback leaves as they are, since a write would give them a secret that has failed
	keptImages []string            // the services that a rollback leaves as they are, since they have data
}

// NewCommand returns the command orch deploy.
func NewCommand(env *cli.Env) *cobra.Command {
	d := &command{env: env, timeout: jobspec.Seconds(defaultTimeout)}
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
		RunE: d.run,
	}
	f := cmd.Flags()
	f.StringArrayVarP(&d.source.Files, "file", "f", nil, "read this `FILE`; later ones change earlier ones, and - is stdin")
	f.StringVarP(&d.source.Project, "project", "p", "", "`NAME` of the project (default: as the file says, or the name of its directory)")
	f.StringArrayVar(&d.source.Profiles, "profile", nil, "also run the services of this `PROFILE`; * is all")
	f.StringArrayVar(&d.source.EnvFiles, "env-file", nil, "read variables for the file from `FILE` in place of .env")
	f.StringVar(&d.source.ProjectDir, "project-directory", "",
		"`DIR` where relative paths begin and .env lies (default: that of the first file)")
	f.StringVar(&d.source.NodeDir, "node-directory", "",
		"mount ./data and the like from `NODE:DIR`, the directory of the project on that node")
	f.StringArrayVar(&d.source.Services, "service", nil, "deploy this `SERVICE`, also if a file has its name")
	f.BoolVar(&d.allHealthy, "wait", false, "wait until the health checks of all services pass")
	f.BoolVar(&d.noRestart, "no-restart", false, "neither restart nor take back a service that fails, unless the file says so")
	for _, forCompose := range []string{"service", "wait", "no-restart"} {
		f.Lookup(forCompose).Hidden = true
	}
	f.BoolVar(&d.noDeps, "no-deps", false, "leave the services as they are on which the named ones depend")
	f.BoolVar(&d.recreate, "force-recreate", false, "replace the tasks of the named services, or of all, although nothing has changed")
	f.Var(&d.scales, "scale", "run this many tasks of a service, whatever the file says: `SERVICE=N`")
	f.BoolVar(&d.dryRun, "dry-run", false, "change nothing, and say what would change and where the tasks would run")
	preview.WithoutDataFlag(cmd, &d.withoutData)
	f.BoolVar(&d.prune, "prune", false, "remove the services of the project that the file does not have any more")
	f.BoolVar(&d.takeOver, "take-over", false,
		"go on with a project that was deployed from another place, as after its directory was moved")
	f.BoolVar(&d.builds.again, "build", false, "also build images again whose files have not changed")
	f.StringArrayVar(&d.builds.args, "build-arg", nil, "give all builds this argument: `NAME=VALUE`, or NAME for the value that it has here")
	f.BoolVar(&d.builds.noCache, "no-cache", false, "build all images again, without the cache of the builder")
	f.BoolVar(&d.source.NoBuild, "no-build", false, "build nothing: pull the images of the file, as for a copy without its sources")
	d.pull.addTo(f)
	f.IntVar(&d.canary, "canary", 0,
		"replace only `N` tasks of each changed service that has more, and wait for orch promote; 0 replaces all")
	f.BoolVarP(&d.detach, "detach", "d", false, "wait only for services on which others depend")
	f.BoolVar(&d.atomic, "atomic", false, "go back to the last good release if a service fails, answers only with errors, or the time is up")
	WithImageFlag(cmd, &d.withImage, "--atomic")
	f.Var(&d.timeout, "timeout", "how long to wait for each service; 0 waits for ever")
	cmd.ValidArgsFunction = d.completeArguments
	return cli.WithFormat[api.Job](env, cmd, &d.format, "name")
}

func (d *command) run(cmd *cobra.Command, args []string) error {
	if d.atomic && d.detach {
		return exit.Usagef("--atomic and -d do not go together: only a deploy that waits sees a failure")
	}
	if len(d.withImage) > 0 && !d.atomic {
		return exit.Usagef("--with-image needs --atomic")
	}
	if d.source.NoBuild && (d.builds.noCache || len(d.builds.args) > 0) {
		return exit.Usagef("--no-build builds nothing, so --no-cache and --build-arg do not go with it")
	}
	if err := d.read(cmd.Context(), args); err != nil {
		return err
	}
	if err := d.askForCanaries(cmd); err != nil {
		return err
	}
	return cli.WithClient(d.env, cmd, func(ctx context.Context, c cli.Client) error {
		return d.deployWithLock(ctx, cmd, c, d.printJobs)
	})
}

// deployWithLock takes the steps that follow read. If they succeed and were no dry run, it calls then before it gives up the lock.
func (d *command) deployWithLock(ctx context.Context, cmd *cobra.Command, c cli.Client,
	then func(context.Context, cli.Client) error) error {
	d.describe()
	defer d.sayWhatRuns(ctx, c)
	return d.withLock(ctx, cmd, c, func(ctx context.Context) error {
		if err := d.deploy(ctx, cmd, c); err != nil || d.dryRun {
			return err
		}
		return then(ctx, c)
	})
}

// deploy checks, prepares and applies d.plan.
func (d *command) deploy(ctx context.Context, cmd *cobra.Command, c cli.Client) error {
	if err := d.check(ctx, c); err != nil {
		return err
	}
	d.printCopies()
	d.warnOfDowntime()
	d.warnOfAccess()
	d.warnOfMissingImages(ctx, c)
	for _, job := range d.plan.Jobs() {
		jobview.WarnOfDayFields(d.env, job.Schedule)
	}
	jobview.WarnOfTwoWriters(ctx, d.env, c,
		"write x-orch-on-partition: freeze below its service, which is --on-partition freeze of orch update %s", d.plan.Jobs()...)
	const reserve = "write mem_reservation: %[2]s below its service"
	if d.dryRun {
		jobview.WarnOfBarePriority(ctx, d.env, c, reserve, d.plan.Jobs()...)
		if err := d.sendValues(ctx, c); err != nil {
			return err
		}
		d.takeSteps()
		d.planner().KeepCompleted()
		return d.printDryRun(ctx, cmd, c)
	}
	if err := d.prepare(ctx, c); err != nil {
		return err
	}
	if err := d.setPasswords(ctx, c); err != nil {
		return err
	}
	d.createVolumes(ctx, c)
	d.takeSteps()
	d.planner().KeepCompleted()
	before := slices.Collect(maps.Values(d.jobs))
	err := d.applyAsRelease(ctx, cmd, c)
	if d.prune {
		jobview.WarnOfLostLogins(ctx, d.env, c, before...)
	}
	jobs := d.plan.Jobs()
	jobview.WarnOfBarePriority(ctx, d.env, c, reserve, jobs...)
	if err != nil {
		jobview.WarnOfLostGuards(ctx, d.env, c, before...)
		d.warnOfNewPasswords()
		return err
	}
	jobview.WarnOfPorts(ctx, d.env, c, jobs...)
	jobview.WarnOfOpenDomains(ctx, d.env, c, jobs...)
	if !d.detach {
		jobview.ShowDomains(ctx, d.env, c, jobs...)
	}
	fresh := slices.DeleteFunc(jobs, func(j api.Job) bool { _, known := d.jobs[j.Name]; return known })
	jobview.WarnOfAnonymousVolumes(ctx, d.env, c, "add a volume for %[1]s to the file, with name: %[2]s", fresh...)
	return d.showCanaries(ctx, c)
}

// printJobs prints the jobs of the project to stdout.
func (d *command) printJobs(ctx context.Context, c cli.Client) error {
	isService := func(job api.Job) bool { return job.Labels[api.LabelProject] == d.plan.Project && !IsOneOff(job) }
	l, err := cli.ReadList(ctx, c, "/v1/jobs", isService)
	if err != nil {
		return fmt.Errorf("cannot show %s: %w", d.plan.Project, err)
	}
	return jobview.Printer(d.env).Print(d.env.Stdout, d.format.Options, l)
}

// say prints a line to stderr, with control characters escaped.
func (d *command) say(text string, args ...any) {
	fmt.Fprintln(d.env.Stderr, output.Clean(fmt.Sprintf(text, args...)))
}

// check fits d.plan to the cluster, and fails if the project would not work there. It changes no job in the cluster. The order of
// its steps matters, since each sees the constraints that the earlier ones have added.
func (d *command) check(ctx context.Context, c cli.Client) error {
	if err := d.readJobs(ctx, c); err != nil {
		return err
	}
	if err := d.keepMounts(ctx, c); err != nil {
		return err
	}
	if err := d.checkOrigin(); err != nil {
		return err
	}
	if err := d.awaitEarlier(ctx, c, time.Duration(d.timeout)); err != nil {
		return err
	}
	if name := d.plan.Hidden(); name != "" && len(d.jobs) == 0 { // too late for a project that runs already
		d.say("warning: give the project another name with -p. With this one, no container could reach hosts of the internet such as %s, which means a service", name)
	}
	d.keepCopies()
	d.noteFormerAuthPorts()
	steps := []func(context.Context, cli.Client) error{
		d.checkExternalSecrets,
		d.nameAnonymous,
		d.checkPlatforms,
		d.findNetworkOwners,
		d.noteIsolation,
		d.placeLocal,
		d.keepMountOrder,
		d.checkUpload,
		d.checkPrebuilt,
		d.placeProxies,
		d.placeMonitoring,
		d.colocate,
		d.checkWriters,
		d.checkOtherProjects,
		d.checkPorts,
		d.checkAllowances,
		d.checkWrites,
		d.checkPaths,
		d.checkData,
		d.warnOfMisfits,
	}
	for _, step := range steps {
		if err := step(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// readJobs reads the project's stored jobs into d.jobs, and decides which image of its name each service gets. It fails if
// a job outside the project has the name of one of the project's jobs.
func (d *command) readJobs(ctx context.Context, c cli.Client) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot %s %s: %w", d.purpose, d.plan.Project, err)
	}
	d.jobs = map[string]api.Job{}
	d.others = nil
	for _, job := range all {
		own := job.Labels[api.LabelProject] == d.plan.Project
		if own {
			d.jobs[job.Name] = job
		} else {
			d.others = append(d.others, job)
		}
		if !own && d.plan.Has(job.Name) {
			return api.Errorf(api.JobExists, "there is a job %s already that does not belong to the project %s", job.Name, d.plan.Project).
				WithHint("orch rm %s removes it; -p gives the project another name", job.Name)
		}
	}
	for i := range d.plan.Services {
		d.chooseImage(&d.plan.Services[i])
	}
	return nil
}

// storedJobs returns d.jobs, sorted by name.
func (d *command) storedJobs() []api.Job {
	return slices.SortedFunc(maps.Values(d.jobs), func(a, b api.Job) int { return strings.Compare(a.Name, b.Name) })
}

// keepCopies lets each service for which the files name no number of copies keep those that it has, and says so.
func (d *command) keepCopies() {
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		asked := s.Job.FailoverAfter
		if s.NamesCopies || !jobspec.KeepCopies(&s.Job, d.jobs[s.Job.Name]) {
			continue
		}
		if time.Duration(asked) >= time.Minute { // the least that copies allow
			s.Job.FailoverAfter = asked
		}
		d.say("%s keeps the copies of its data: x-orch-copies: 0 ends them", s.Name)
	}
}

// orphans returns the sorted names of the project's stored jobs whose services the Compose files do not have any more.
func (d *command) orphans() []string {
	var names []string
	for name, job := range d.jobs {
		if !job.Attended && !slices.Contains(d.plan.Disabled, name) && !d.plan.Has(name) && !d.isStepOfFile(job) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// options returns the conditions for writing job: it must still be absent, or still be as deploy has read it. The stored digest is
// kept unless the image has changed or is to be pulled again. A rollback has the digest of its release.
func (d *command) options(job api.Job) api.WriteOptions {
	old, exists := d.jobs[job.Name]
	if !exists {
		return api.WriteOptions{IfNoneMatch: "*", KeepDigest: d.purpose == toRollBack}
	}
	same := old.Image == job.Image && !d.asksRegistry(job)
	return api.WriteOptions{IfMatch: old.ETag, KeepDigest: same || d.purpose == toRollBack}
}

// printDryRun prints where the tasks would run and which jobs would change. It returns exit code 5 if a task would find no node.
func (d *command) printDryRun(ctx context.Context, cmd *cobra.Command, c cli.Client) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if !cmd.Flags().Changed("output") && d.format.Template == "" {
		d.format.Format = "table"
	}
	var slots []api.PlanSlot
	var what []string
	for _, s := range d.plan.Services {
		s.KeepReservation(d.jobs[s.Job.Name])
		steps, err := d.describeSteps(ctx, c, &s)
		if err != nil {
			return fmt.Errorf("cannot plan %s: %w", s.Job.Name, err)
		}
		what = append(what, steps...)
		planned, err := d.ports.plan(ctx, c, s.Job, d.options(s.Job))
		if err != nil {
			return fmt.Errorf("cannot plan %s: %w", s.Job.Name, err)
		}
		line := planned.Plan.Action + " " + s.Job.Name
		if planned.Plan.Action == "update" || planned.Plan.Action == "replace" {
			line += ": " + strings.Join(d.jobs[s.Job.Name].Differs(planned), ", ")
		}
		if d.recreates(s) && planned.Template == d.jobs[s.Job.Name].Template {
			line = "restart " + s.Job.Name
			planned.Plan.Slots = d.asReplaced(planned.Plan.Slots)
		}
		slots = append(slots, planned.Plan.Slots...)
		what = append(what, line)
	}
	if err := jobview.PlanPrinter().PrintAll(d.env.Stdout, d.format.Options, slots); err != nil {
		return err
	}
	for _, p := range d.newDirs {
		what = append(what, fmt.Sprintf("make the empty directory %s on %s%s", p.path, p.node.Name, p.notSent()))
	}
	for _, name := range d.orphans() {
		if d.purpose == toRollBack {
			what = append(what, "stop "+name)
		} else if d.prune && !d.sparesOneOff(name) {
			what = append(what, "remove "+name)
		}
	}
	for _, line := range what {
		d.say("dry run: %s", line)
	}
	return jobview.CheckPlaced(d.env, slots)
}
