package image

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
		Short: "List jobs whose image tag now points to a different image",
		Long: `List jobs whose image tag now points to a different image, and show how to update each job. The
command changes nothing and does not look for other tags: nginx:1.28 does not make nginx:1.27
outdated.

The node queries registries with the credentials from orch login. These requests do not count as
pulls. If a registry does not respond, the node retries through Docker, which may count as a
pull. An image that is not from a registry is outdated if a node has a newer build with the same
tag, or if no node still has the job's image under that tag.

If a registry cannot be queried, the job is listed as unknown and the exit code is 5. Outdated
jobs do not affect the exit code; use -q to print only their names. Stopped jobs, batch jobs
without a schedule, and images pinned by digest are not checked.`,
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
	cmd.Flags().BoolVarP(&o.all, "all", "a", false, "include jobs that are up to date")
	cmd.Flags().StringVarP(&o.project, "project", "p", "", "only the jobs of this `PROJECT`")
	cli.CompleteFlagNames(env, cmd, "project", cli.ProjectName)
	return cli.WithList[api.JobImage](env, cmd, &o.ListFlags)
}

func (o *outdatedCommand) get(ctx context.Context, c console.Client) (output.List[api.JobImage], error) {
	report, err := c.OutdatedImages(ctx, !o.hasAsked)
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
		o.env.Report().Notef("%s checked, all up to date", output.Count(current, "job"))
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
