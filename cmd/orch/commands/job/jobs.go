package job

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// NewJobsCommand returns the command orch jobs.
func NewJobsCommand(env *console.Env) *cobra.Command {
	project := ""
	keep := func(job api.Job, filters map[string][]string) bool {
		return (project == "" || job.Project() == project) && keepJob(job, filters)
	}
	cmd := cli.ListCommand(env, &cobra.Command{
		Use:     "jobs",
		Aliases: []string{"ls"},
		Short:   "List jobs and their status",
		Example: `  orch jobs
  orch jobs -q -f status=degraded
  orch jobs --format '{{.Name}} {{.Status.Running}}/{{.Status.Wanted}}'`,
	}, "/v1/jobs", jobview.Printer(env), keep,
		cli.FilterKey{Name: "type", Values: cli.Words(api.ServiceJob, api.BatchJob, api.GlobalJob)},
		cli.FilterKey{Name: "status", Values: cli.Words(api.JobStates()...)},
		cli.FilterKey{Name: "project"}, cli.FilterKey{Name: "label"})
	projectFlag(env, cmd, &project, "show only the jobs of this `PROJECT`")
	return cmd
}

// NewJobCommand returns the hidden command orch job, for users who try "orch job ls" because there is "orch node ls".
func NewJobCommand(env *console.Env) *cobra.Command {
	list := NewJobsCommand(env)
	list.Use, list.Aliases = "ls", []string{"list"}
	cmd := &cobra.Command{
		Use:    "job",
		Short:  "List jobs (orch jobs)",
		Hidden: true,
	}
	return cli.Parent(cmd, list)
}

func keepJob(job api.Job, filters map[string][]string) bool {
	state := ""
	if job.Status != nil {
		state = string(job.Status.State)
	}
	return cli.Matches(filters["type"], string(job.Type)) && cli.Matches(filters["status"], state) &&
		cli.Matches(filters["project"], job.Labels[api.LabelProject]) && cli.HasLabels(job.Labels, filters["label"])
}
