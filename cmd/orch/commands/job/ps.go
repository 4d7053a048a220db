package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewPsCommand returns the command orch ps.
func NewPsCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var all bool
	var project string
	cmd := &cobra.Command{
		Use:        "ps [JOB...]",
		SuggestFor: []string{"tasks"},
		Short:      "List tasks with their node and state",
		Long: `List tasks with their node and state, and the reason if they are not running.

A task is one replica of a job: web.0 is the first task of the job web. The state "unknown" means that
Docker on the task's node is not responding, so the task may or may not be running. Machine-readable
formats show the last known state, with the reason in the field "unknown".`,
		Example: `  orch ps -w web
  orch ps -p shop
  orch ps -f node=vps1 -f state=running
  orch ps -q -f state=pending`,
		RunE: func(cmd *cobra.Command, jobs []string) error {
			jobs = cli.ResolveServices(env, cmd, jobs)
			jobs = append(jobs, l.Filters["job"]...)
			if len(jobs) > 0 {
				if err := cli.JobNames(cmd, jobs); err != nil {
					return err
				}
			}
			mayWarn := len(jobs) == 0 && project == ""
			return cli.ShowList(env, cmd, &l, taskPrinter(env, l.NoTrunc), "list tasks",
				func(ctx context.Context, c console.Client) (output.List[api.Task], error) {
					names := jobs
					if project != "" {
						c.ReadLocally()

						var err error
						names, err = console.InProject(ctx, c, project, jobs)
						if err != nil {
							return output.List[api.Task]{}, err
						}
					}
					list, err := jobview.ReadTasks(ctx, c, jobview.TaskQueries(names, l.Filters["node"], l.Filters["state"], all))
					if mayWarn && err == nil {
						mayWarn = false // --watch reads the list again and again
						warnOfOtherProjects(ctx, env, c, list.Items)
					}
					return list, err
				})
		},
	}
	cli.ProjectFlag(env, cmd, &project)
	cmd.Flags().BoolVarP(&all, "all", "a", false, "also list exited tasks that are no longer needed")
	return cli.WithList[api.Task](env, cmd, &l, cli.FilterKey{Name: "job"}, cli.FilterKey{Name: "node"},
		cli.FilterKey{Name: "state", Values: cli.Words(api.Pending, api.Accepted, api.Pulling, api.Starting,
			api.Running, api.Stopping, api.Stopped, api.Failed, api.Complete, api.Lost)})
}

// taskPrinter prints tasks, with whole container ids if asked to.
func taskPrinter(env *console.Env, wholeIDs bool) output.Printer[api.Task] {
	return output.Printer[api.Task]{
		Name: func(t api.Task) string { return t.ID },
		Key:  func(t api.Task) string { return fmt.Sprint(t.Attempt, "\x00", t.Life) }, // a batch job can have run before
		Columns: []output.Column[api.Task]{
			{Head: "TASK", Key: "id", Cell: func(t api.Task) string { return t.ID }},
			{Head: "NODE", Key: "node_name", Cell: func(t api.Task) string { return cmp.Or(t.NodeName, t.Node.Short(), "-") }},
			{Key: "node", Cell: func(t api.Task) string { return string(t.Node) }},
			{Head: "STATE", Key: "state", State: true, Cell: stateText, Value: func(t api.Task) string { return string(t.State) }},
			{Head: "SINCE", Key: "since", Minor: 1, Age: true,
				Cell:  func(t api.Task) string { return output.Since(env.Now(), changedAt(t)) },
				Value: func(t api.Task) string { return output.Timestamp(changedAt(t)) }},
			{Head: "RESTARTS", Key: "restarts", Minor: 2, Cell: func(t api.Task) string {
				if t.Node == "" {
					return "-"
				}
				return strconv.Itoa(t.Restarts)
			}},
			{Head: "CPUS", Key: "cpus", Minor: 3, Cell: func(t api.Task) string { return t.Resources.CPUs.String() }},
			{Head: "MEMORY", Key: "memory", Minor: 4, Cell: func(t api.Task) string { return t.Resources.Memory.String() },
				Value: func(t api.Task) string { return jobview.InBytes(t.Resources.Memory) }},
			{Head: "PORTS", Key: "ports", Cell: func(t api.Task) string { return jobview.PortsCell(t.Ports) },
				Value: func(t api.Task) string { return jobview.PortsText(t.Ports) }},
			{Head: "ATTEMPT", Key: "attempt", Wide: true, Cell: func(t api.Task) string { return t.Attempt }},
			{Head: "DRIVER", Key: "driver", Wide: true, Cell: func(t api.Task) string { return t.Driver }},
			{Head: "IMAGE", Key: "image", Wide: true, Cell: func(t api.Task) string { return imageText(t.Image, t.Digest) },
				Value: func(t api.Task) string { return cmp.Or(t.Image, "-") }},
			{Head: "CONTAINER", Key: "container_id", Wide: true, Value: func(t api.Task) string { return t.ContainerID },
				Cell: func(t api.Task) string {
					if id := cmp.Or(t.ContainerID, "-"); wholeIDs || len(id) < 12 {
						return id
					}
					return t.ContainerID[:12]
				}},
			{Head: "PID", Key: "pid", Wide: true, Cell: func(t api.Task) string {
				if t.PID == 0 {
					return "-"
				}
				return strconv.Itoa(t.PID)
			}},
			{Head: "EXIT", Key: "exit_code", Wide: true, Cell: func(t api.Task) string {
				if t.ExitCode == nil {
					return "-"
				}
				return strconv.Itoa(*t.ExitCode)
			}},
			{Head: "AUCTION", Key: "auction", Wide: true, Cell: func(t api.Task) string { return cmp.Or(t.Auction, "-") }},
			{Head: "REASON", Key: "reason", Cell: func(t api.Task) string {
				if t.Unknown != "" {
					return t.Unknown
				}
				return withFinishing(cmp.Or(t.Stays, t.HealthReport, t.Reason), t)
			}, Value: func(t api.Task) string { return t.Reason }},
			{Key: "unknown", Cell: func(t api.Task) string { return t.Unknown }},
			{Key: "stays", Cell: func(t api.Task) string { return t.Stays }},
			{Key: "health", Cell: func(t api.Task) string { return t.Health }},
			{Key: "digest", Cell: func(t api.Task) string { return t.Digest }},
		},
	}
}

// finishingNotes describes each old instance of the task that has not exited yet.
func finishingNotes(t api.Task) []string {
	return output.Texts(t.Finishing, func(old api.FinishingInstance) string {
		if old.Stopping {
			return old.Attempt + " is still stopping on " + old.NodeName
		}
		return old.Attempt + " is finishing its requests on " + old.NodeName
	})
}

// withFinishing appends the task's finishing instances to a table cell, which may be empty.
func withFinishing(cell string, t api.Task) string {
	notes := finishingNotes(t)
	if cell != "" {
		notes = slices.Insert(notes, 0, cell)
	}
	return strings.Join(notes, "; ")
}

// stateText returns the STATE cell of orch ps: the task's state with its health as docker ps writes it, or "unknown (was running)"
// if the state cannot be confirmed. It marks canaries.
func stateText(t api.Task) string {
	if t.Unknown != "" {
		return "unknown (was " + string(t.State) + ")"
	}
	var notes []string
	if t.Health == "starting" {
		notes = append(notes, "health: starting")
	} else if t.Health != "" {
		notes = append(notes, t.Health)
	}
	if t.Canary {
		notes = append(notes, "canary")
	}
	if len(notes) == 0 {
		return string(t.State)
	}
	return string(t.State) + " (" + strings.Join(notes, ", ") + ")"
}

// changedAt returns when t entered its present state, or when it was created if that is not known.
func changedAt(t api.Task) time.Time {
	switch {
	case (t.State.Final() || t.State == api.Starting) && t.FinishedAt != nil: // Starting: it waits to be restarted
		return *t.FinishedAt
	case t.State == api.Running && t.StartedAt != nil:
		return *t.StartedAt
	case !t.LostAt.IsZero():
		return t.LostAt
	}
	return t.CreatedAt
}

// warnOfOtherProjects prints a warning if this is the directory of a project, and tasks has some that do not belong to it.
func warnOfOtherProjects(ctx context.Context, env *console.Env, c console.Client, tasks []output.Item[api.Task]) {
	project := cli.LocalProject(ctx, env)
	if project == "" {
		return
	}
	own, err := console.InProject(ctx, c, project, nil)
	if err != nil && api.CodeOf(err) != api.JobNotFound {
		return
	}
	if slices.ContainsFunc(tasks, func(t output.Item[api.Task]) bool { return !slices.Contains(own, t.Value.Job) }) {
		env.Report().Warnf("showing the tasks of the whole cluster; for project %s only, run: orch compose ps", project)
	}
}
