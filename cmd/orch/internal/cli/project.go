package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// ProjectFlag adds the flag --project (-p) to cmd, with shell completion, and stores its value in to.
func ProjectFlag(env *Env, cmd *cobra.Command, to *string) {
	cmd.Flags().StringVarP(to, "project", "p", "", "all jobs of this `PROJECT` or, with names, its services of these names")
	CompleteFlagNames(env, cmd, "project", ProjectName)
}

// InProject returns the names of all jobs of a project or, if names are given, the jobs and tasks that these mean in the project:
// web.0 is the task shop-web.0 of the project shop. An unknown project or name is an error.
func InProject(ctx context.Context, c Client, project string, names []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot find the jobs of %.80s: %w", project, err)
	}
	var jobs, found []string
	for _, job := range all {
		if job.Project() == project {
			jobs = append(jobs, job.Name)
		}
	}
	if len(jobs) == 0 {
		return nil, api.Errorf(api.JobNotFound, "there is no project %.80q", project).WithHint("orch projects lists them")
	}
	if len(names) == 0 {
		return jobs, nil
	}
	for _, name := range names {
		job, task, _ := strings.Cut(name, ".")
		if short := compose.JobName(project, job); slices.Contains(jobs, short) {
			job = short
		}
		if !slices.Contains(jobs, job) {
			return nil, api.Errorf(api.JobNotFound, "the project %s has no %.80s", project, name).
				WithHint("it has %s", strings.Join(jobs, ", "))
		}
		if task != "" {
			job += "." + task
		}
		found = append(found, job)
	}
	return found, nil
}
