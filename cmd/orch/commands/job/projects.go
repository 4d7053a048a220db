package job

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A project is a row of orch projects: a summary of the jobs of one Compose project.
type project struct {
	Name    string   `json:"name"`
	Jobs    []string `json:"jobs"`
	Running int      `json:"running"` // tasks that run or, of batch jobs, are complete
	Wanted  int      `json:"wanted"`  // tasks that the jobs want
	Trouble []string `json:"trouble"` // "JOB STATE" for each job that is neither running nor complete
}

// NewProjectsCommand returns the command orch projects.
func NewProjectsCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	cmd := &cobra.Command{
		Use:     "projects",
		Short:   "List deployed Compose projects",
		Example: "  orch projects\n  orch ps -p shop",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.ShowList(env, cmd, &l, projectPrinter(), "list projects",
				func(ctx context.Context, c console.Client) (output.List[project], error) {
					jobs, err := c.Jobs(ctx)
					if err != nil {
						return output.List[project]{}, err
					}
					return output.All(projectsOf(jobs))
				})
		},
	}
	return cli.WithList[project](env, cmd, &l)
}

// projectsOf returns a summary of each project that jobs belong to, sorted by name.
func projectsOf(jobs []api.Job) []project {
	all := []project{}
	for _, job := range jobs {
		name := job.Project()
		if name == "" {
			continue
		}
		at, found := slices.BinarySearchFunc(all, name, func(p project, name string) int { return strings.Compare(p.Name, name) })
		if !found {
			all = slices.Insert(all, at, project{Name: name, Jobs: []string{}, Trouble: []string{}})
		}
		p := &all[at]
		p.Jobs = append(p.Jobs, job.Name)
		s := job.Status
		if s == nil {
			continue
		}
		p.Wanted += s.Wanted
		p.Running += s.Running
		if s.State == api.JobComplete {
			p.Running += s.Wanted
		}
		if !slices.Contains([]api.JobState{api.JobRunning, api.JobComplete}, s.State) {
			p.Trouble = append(p.Trouble, fmt.Sprintf("%s %s", job.Name, s.State))
		}
	}
	return all
}

func projectPrinter() output.Printer[project] {
	return output.Printer[project]{
		Name: func(p project) string { return p.Name },
		Columns: []output.Column[project]{
			{Head: "PROJECT", Key: "name", Cell: func(p project) string { return p.Name }},
			{Head: "JOBS", Key: "jobs", Cell: func(p project) string { return strconv.Itoa(len(p.Jobs)) }},
			{Head: "TASKS", Cell: func(p project) string { return fmt.Sprintf("%d/%d", p.Running, p.Wanted) }},
			{Key: "running", Cell: func(p project) string { return strconv.Itoa(p.Running) }},
			{Key: "wanted", Cell: func(p project) string { return strconv.Itoa(p.Wanted) }},
			{Head: "STATUS", Key: "trouble", State: true, Cell: func(p project) string {
				if len(p.Trouble) == 0 {
					return "running"
				}
				return strings.Join(p.Trouble, ", ")
			}},
		},
	}
}
