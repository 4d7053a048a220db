package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

type updateCommand struct {
	changeFlags
	writer         jobops.Changer // set when the command runs
	spec           jobspec.Flags
	image          string
	envRm, labelRm []string
	portRm         []string
	command        []string // the new command of the job; empty keeps the old one
	imageEntry     bool     // --entrypoint-rm: go back to the image's entry point
	pause, resume  bool
	canary         int
	template       string // the new template hash, once the job is written
	changed        func(flag string) bool
}

// NewUpdateCommand returns the command orch update.
func NewUpdateCommand(env *console.Env) *cobra.Command {
	u := &updateCommand{spec: jobspec.Flags{LookupEnv: env.LookupEnv}}
	u.changeFlags = changeFlags{env: env, timeout: jobspec.Seconds(10 * time.Minute)}
	cmd := &cobra.Command{
		Use:   "update [flags] JOB [-- CMD...]",
		Short: "Change a job and wait until its tasks are replaced",
		Long: `Settings that you do not specify are unchanged. -e and -l add to the job's variables and
labels. Other repeatable flags, such as -p, -v, --tmpfs and --constraint, replace all
existing values. Arguments after -- are the new command. To update a job from a file, use orch apply.

By default, one task is replaced first, and a failure rolls the job back. A new program or input restarts a batch job.

Details:
An empty value, as in --user "" or --tmpfs "", clears the setting or restores the image's
default. --entrypoint "" runs the command directly, as with docker, and --entrypoint-rm restores
the image's entry point. -p "" and --ingress "" remove all ports of that kind, and --port-rm
removes one port.

After the first task, the batches grow up to half of the job, unless you set --max-parallel, or
the job has data or host ports. An old task stops once its replacement has run for the
--update-monitor duration and listens on the same published ports. Only then is the next task
replaced. If the new task fails, or is not ready within
--start-timeout, the job rolls back automatically and the exit code is 6. Use
--update-failure-action pause to pause the update instead. By default it also pauses once a new
image has run on a database, or on the data at a VOLUME of that image.
If both tasks write to the same data or need the same port, the old task stops first, once the
new image is pulled. So does the task of a service with one replica and no ports or domains,
unless you set --update-order start-first.

With --canary N, only N tasks are replaced. The others keep their version until you run
orch promote or orch rollback. Until then, further updates apply only to the canaries.

To use a new image that was pushed under the same name, pass that name to --image. If the image
has not changed, the command reports this and does nothing. If the registry cannot be queried,
the command fails, or only warns if the job has no digest.

Changing --replicas, --autoscale, --priority or labels does not restart a service's tasks.
--constraint, --max-per-node and --apart move the tasks that violate them. A batch job starts
over only if what it runs changes, such as its image or variables. A scheduled job finishes its
current run, and uses the new version for the next.

If another client changes the same field concurrently, nothing is overwritten and the exit
code is 4.`,
		Example: `  orch update web --image nginx:1.28
  orch update web -e LEVEL=debug --env-rm TRACE --max-parallel 2
  orch update tick -- sh -c 'while sleep 5; do date; done'`,
	}
	f := cmd.Flags()
	f.StringVar(&u.image, "image", "", "the new `IMAGE`")
	f.StringArrayVar(&u.envRm, "env-rm", nil, "remove the variable `K`")
	f.StringArrayVar(&u.labelRm, "label-rm", nil, "remove the label `K`")
	f.StringSliceVar(&u.portRm, "port-rm", nil, "stop publishing the host `PORT`, whether set by -p or --ingress")
	f.BoolVar(&u.imageEntry, "entrypoint-rm", false, "use the entry point of the image again")
	f.BoolVar(&u.pause, "pause", false, "pause the update until --resume")
	f.BoolVar(&u.resume, "resume", false, "resume a paused update")
	f.IntVar(&u.canary, "canary", 0, "replace only `N` tasks, and wait for orch promote or orch rollback; 0 replaces all")
	registerSpec(f, &u.spec, u.spec.DefineChanges())
	u.changed = f.Changed
	var changing []string // the flags that change something
	f.VisitAll(func(one *pflag.Flag) {
		changing = append(changing, one.Name)
		one.DefValue = "" // what is not given stays as it is
	})

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		args = cli.ResolveFirstService(env, cmd, args)
		if len(args) > 1 && cmd.ArgsLenAtDash() != 1 {
			return exit.Usagef("unexpected argument %q: put the new command after --, or set the image with --image", args[1])
		}
		if err := cli.JobNames(cmd, args[:min(1, len(args))]); err != nil {
			return err
		}

		u.command = args[1:]
		if err := u.checkFlags(); err != nil {
			return err
		}
		if len(u.command) == 0 && !slices.ContainsFunc(changing, f.Changed) {
			return exit.Usagef("no changes specified")
		}
		env.Report().WarnAll(u.spec.Warnings())
		if u.pause && u.resume {
			env.Report().Warnf("--resume is ignored with --pause")
		}
		if u.imageEntry && u.changed("entrypoint") {
			env.Report().Warnf("--entrypoint-rm is ignored with --entrypoint")
		}
		if err := u.checkFormat(cmd); err != nil {
			return err
		}

		u.writer = u.changer(cmd)
		change := jobops.Change{Verb: jobops.VerbUpdate, Write: u.put, Wait: u.untilReplaced, Unchanged: u.unchanged}
		change.Accept = []api.WarningCode{api.WarnProjectChanged, api.WarnOtherOrigin} // a label changes only if a flag names it
		return u.writer.Apply(cmd.Context(), change, args[:1])
	}
	u.registerPreview(cmd)
	return u.register(cmd)
}

// checkFlags fails if the flags would be invalid for any job, by applying them to a blank one. Whether they fit the real job shows
// once that has been read.
func (u *updateCommand) checkFlags() error {
	job := api.NewJob()
	job.Copies = 1                                       // some flags are only for jobs whose volumes have replicas
	job.Autoscale = api.Autoscale{Max: 1, CPU: api.Core} // --autoscale may omit a setting that the job has
	_, err := u.edit(job)
	return err
}

// edit returns job with the changes that the flags and arguments of orch update ask for.
func (u *updateCommand) edit(job api.Job) (api.Job, error) {
	job.Env = maps.Clone(job.Env)
	job.Labels = maps.Clone(job.Labels)
	for _, key := range u.envRm {
		delete(job.Env, key)
	}
	for _, key := range u.labelRm {
		delete(job.Labels, key)
	}
	job.Ports = slices.DeleteFunc(slices.Clone(job.Ports), func(p api.Port) bool {
		return slices.Contains(u.portRm, strconv.Itoa(p.Published))
	})
	if u.changed("image") {
		job.Image, job.Digest = u.image, "" // the registry is asked again, also if the name is the same
	}
	if len(u.command) > 0 {
		job.Command = u.command
	}
	if u.imageEntry {
		job.Entrypoint = nil
	}
	job.Update.Paused = job.Update.Paused && !u.resume || u.pause
	if u.changed("canary") {
		job.Update.Canary = u.canary
	}
	return job, u.spec.Change(&job)
}

// put reads the named job, applies the changes, and writes it. If somebody else has changed other fields meanwhile, it applies the
// changes once more on top of theirs; if they changed the same fields, it fails.
func (u *updateCommand) put(ctx context.Context, c console.Client, name string) (api.Written, error) {
	old, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}
	published := output.Texts(old.Ports, func(p api.Port) string { return strconv.Itoa(p.Published) })
	for _, port := range u.portRm {
		if !slices.Contains(published, port) {
			return api.Written{}, exit.Usagef("invalid --port-rm %.40s: must be a published port of the job (%s)",
				port, cmp.Or(strings.Join(published, ", "), "no ports are published"))
		}
	}
	job, err := u.edit(old)
	if err := cmp.Or(err, u.checkCanaries(job)); err != nil {
		return api.Written{}, err
	}
	u.env.Report().WarnAll(u.spec.BatchWarnings(job))

	w, err := u.replace(ctx, c, old, job)
	var stale *api.Error
	if errors.As(err, &stale) && stale.Code == api.Stale && stale.Current != nil {
		theirs := old.Differs(*stale.Current)
		both := slices.DeleteFunc(old.Differs(job), func(field string) bool { return !slices.Contains(theirs, field) })
		if len(both) > 0 {
			return w, api.Errorf(api.Stale, "another client changed the job's %s concurrently (version %d)",
				strings.Join(both, " and "), stale.Current.Generation).
				WithHint("review the job, then retry the update if needed; to show the job, run: orch inspect %s", name)
		}
		job, err = u.edit(*stale.Current)
		if err != nil {
			return w, err
		}
		w, err = u.replace(ctx, c, *stale.Current, job)
	}
	u.template = w.Job.Template
	if err != nil {
		return w, err
	}
	if u.changed("image") && w.Refused != "" {
		if w.Existed {
			return w, errors.New(w.Refused)
		}
		u.env.Report().Warnf("%s", w.Refused)
	}
	return w, nil
}

// replace writes job in place of old.
func (u *updateCommand) replace(ctx context.Context, c console.Client, old, job api.Job) (api.Written, error) {
	w := preview.Write{Job: job, Old: old, NamesCopies: u.changed("copies")}
	w.EndsCopies = w.NamesCopies && max(old.Copies, job.Copies) == 0 // the API sees no lower number
	options := api.WriteOptions{IfMatch: old.ETag, KeepDigest: !u.changed("image")}
	if options.KeepDigest || !job.CanPin() || job.Pull == "never" {
		return u.writer.Store(ctx, c, w, options)
	}

	sameName := job.Image == old.Image
	if sameName {
		job.Digest = old.Digest
	}
	digest, err := preview.NewestDigest(ctx, c, job)

	// Without a digest, the image may be a local one, and each node resolves the tag.
	if errors.Is(err, preview.ErrUnresolved) && job.Digest == "" {
		u.env.Report().Warnf("nodes that already have %s may use their copy: %v", job.Image, err)
	} else if err != nil {
		return api.Written{}, err
	}

	w.Job.Digest = digest
	options.KeepDigest = digest != "" || err != nil // a second lookup would only take time
	return u.writer.Store(ctx, c, w, options)
}

// checkCanaries fails if --canary would leave job no task with its earlier version.
func (u *updateCommand) checkCanaries(job api.Job) error {
	tasks := min(job.WantedTasks(), job.MaxTasks())
	if job.Type == api.GlobalJob && job.Status != nil {
		tasks = job.Status.Wanted
	}
	why := warnings.WhyAllCanaries(u.canary, tasks)
	switch {
	case u.canary <= 0:
	case job.Type == api.BatchJob, !jobops.MayRun(job):
		return exit.Usagef("--canary requires a running service")
	case why != "":
		return &exit.UsageError{
			Text: fmt.Sprintf("--canary %d %s", u.canary, why),
			Hint: "use fewer canaries or more --replicas, or --canary 0 to replace all tasks",
		}
	}
	return nil
}

// unchanged returns the message for an update that has changed nothing, with the reason if --image was given.
func (u *updateCommand) unchanged(job api.Job) string {
	switch {
	case !u.changed("image"), job.Digest == "" && !job.CanPin():
		return job.Name + " is up to date"
	case job.Digest == "" && job.Pull == "never":
		return fmt.Sprintf("%s is unchanged, and its tasks keep their current image: a job with --pull never is not "+
			"pinned to a digest. After rebuilding %s, run: orch restart %[1]s", job.Name, job.Image)
	case job.Digest == "":
		return fmt.Sprintf("%s is unchanged. The digest of %s is unknown, so each node runs its local image with that name",
			job.Name, job.Image)
	}
	return fmt.Sprintf("%s is unchanged: no newer image was found for %s", job.Name, job.Image)
}

func (u *updateCommand) untilReplaced(ctx context.Context, j *progress.Job, before progress.Status) error {
	if u.pause {
		return nil
	}
	old := before.Templates()
	delete(old, u.template)
	j.Stable, j.ShowPlacement = progress.DefaultStable, true
	return jobops.UntilReached(ctx, j, before, old)
}
