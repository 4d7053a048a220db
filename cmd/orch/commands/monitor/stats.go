package monitor

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

// NewStatsCommand returns the command orch stats.
func NewStatsCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var noStream bool
	var project string
	cmd := &cobra.Command{
		Use:        "stats [JOB|TASK...]",
		SuggestFor: []string{"top"},
		Short:      "Show CPU, memory, network and disk usage of tasks",
		Long: `Show the CPU, memory, network and disk usage of running tasks on all nodes. On a terminal, the
table updates until Ctrl-C. Otherwise, and in other formats, it is printed once unless you use
-w.

The numbers match docker stats: 100% is one core, memory excludes the inactive page cache, and a
task without a memory limit shows the host's memory as its limit. Network traffic is not shown
for plain processes, sidecars, or tasks on the host network.

Nodes that do not respond are listed on stderr. For a job with canaries and a domain, stderr
also shows the request failure rates of the canaries and the old tasks.`,
		Example: `  orch stats
  orch stats --no-stream web db.0
  orch stats -p shop -f node=vps1
  orch stats -w -o ndjson`,
		RunE: func(cmd *cobra.Command, names []string) error {
			names = cli.ResolveServices(env, cmd, names)
			if noStream && l.Watch {
				return exit.Usagef("--no-stream and -w cannot be used together")
			}
			for i, name := range names {
				var err error
				names[i], err = cli.TaskOrJob(env, cmd, name)
				if err != nil {
					return err
				}
			}

			view := jobview.Stats{Options: l.Options, Nodes: l.Filters["node"], Once: noStream, Watch: l.Watch, WholeIDs: l.NoTrunc}
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				f := api.StatsFilter{Names: names, Project: project}
				if project != "" {
					found, err := console.InProject(ctx, c, project, names)
					if err != nil {
						return err
					} else if len(names) > 0 { // without names, jobs that are added later show too
						f.Names = found
					}
				}
				return view.Show(ctx, env, c, f)
			})
		},
	}
	cli.ProjectFlag(env, cmd, &project)
	cmd.Flags().BoolVar(&noStream, "no-stream", false, "print once, even on a terminal")
	return cli.WithList[api.TaskStats](env, cmd, &l, cli.FilterKey{Name: "node"})
}
