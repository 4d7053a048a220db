package imagecmd

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

type outdatedCommand struct {
	env *console.Env
	cli.ListFlags
	all     bool
	project string

	hasAsked bool           // a list that is watched asks the registries only at first
	jobs     []api.JobImage // of the last answer, also those that are not printed
}

func newImageOutdatedCommand(env *console.Env) *cobra.Command {
	o := &outdatedCommand{env: env}
	cmd := &cobra.Command{
		Use:   "outdated",
		Short: "List the jobs whose tag now means another image",
		Long: `List the jobs whose tag now means another image than the one that they run, and say how to
update each. The command itself updates nothing, and looks for no other tags: nginx:1.27
is not outdated by nginx:1.28.

The node asks the registries, with the logins of orch login, by requests that do not count
as pulls. Only if it gets no answer itself does it ask through Docker, which may count.
For an image that came from no registry, it looks whether a node has a later build under
the tag, or none has the job's image under it any more.

A job whose registry cannot be asked is listed as unknown, and the exit code is 5. Outdated
jobs leave it at 0; -q prints only their names. Stopped jobs, batch jobs without a schedule,
and images that are named by a digest are not checked.`,
		Example: `  orch image outdated
  orch image outdated --all -p shop`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.ShowList(env, cmd, &o.ListFlags, o.printer(), "check the images", o.get); err != nil {
				return err
			}
			return o.conclude()
		},
	}
	cmd.Flags().BoolVarP(&o.all, "all", "a", false, "also list the jobs that are current")
	cmd.Flags().StringVarP(&o.project, "project", "p", "", "only the jobs of this `PROJECT`")
	cli.CompleteFlagNames(env, cmd, "project", cli.ProjectName)
	return cli.WithList[api.JobImage](env, cmd, &o.ListFlags)
}

func (o *outdatedCommand) get(ctx context.Context, c console.Client) (output.List[api.JobImage], error) {
	report, err := askAboutImages(c, func(lister api.ImageLister) (api.ImageReport, error) {
		return lister.OutdatedImages(ctx, !o.hasAsked)
	})
	if err != nil {
		return output.List[api.JobImage]{}, err
	}
	o.hasAsked = true
	warnOfSilence(o.env, report.Missing)
	o.jobs = slices.DeleteFunc(report.Jobs, func(j api.JobImage) bool {
		return o.project != "" && cmp.Or(j.Project, api.DefaultProject) != o.project
	})
	return output.All(slices.DeleteFunc(slices.Clone(o.jobs), func(j api.JobImage) bool {
		isNews := j.State == api.ImageOutdated || j.State != api.ImageCurrent && o.Format != "name"
		return !o.all && !isNews
	}))
}

// conclude says how to update the outdated jobs, and why others are unknown. Those decide the exit code.
func (o *outdatedCommand) conclude() (err error) {
	current := 0
	for _, j := range o.jobs {
		switch j.State {
		case api.ImageCurrent:
			current++
		case api.ImageOutdated:
			o.env.Report().Notef("to update %s: %s", j.Job, j.Hint)
		default:
			o.env.Report().Warnf("cannot tell whether %s is outdated: %s", j.Job, j.Reason)
			err = exit.Status(exit.Waiting)
		}
	}
	if current == len(o.jobs) {
		o.env.Report().Notef("%s checked, and none is outdated", output.Count(current, "job"))
	}
	return err
}

func (o *outdatedCommand) printer() output.Printer[api.JobImage] {
	type job = api.JobImage
	hash := func(head, key string, of func(job) string) output.Column[job] {
		return output.Column[job]{Head: head, Key: key, Cell: func(j job) string { return shortHash(of(j), o.NoTrunc) }, Value: of}
	}
	name := func(j job) string { return j.Job }
	return output.Printer[job]{
		Name: name,
		Columns: []output.Column[job]{
			{Head: "JOB", Key: "job", Cell: name},
			{Head: "IMAGE", Key: "image", Cell: func(j job) string { return j.Image }},
			{Head: "STATE", Key: "state", State: true, Cell: func(j job) string { return string(j.State) }},
			hash("RUNNING", "running", func(j job) string { return j.Running }),
			hash("LATEST", "latest", func(j job) string { return j.Latest }),
			{Head: "SOURCE", Key: "source", Cell: func(j job) string { return cmp.Or(j.Source, "-") }},
			{Head: "CHECKED", Key: "checked", Wide: true, Age: true, Cell: func(j job) string { return output.Ago(o.env.Now(), j.Checked) },
				Value: func(j job) string { return output.Timestamp(j.Checked) }},
			{Key: "reason", Cell: func(j job) string { return j.Reason }},
			{Key: "hint", Cell: func(j job) string { return j.Hint }},
		},
	}
}
