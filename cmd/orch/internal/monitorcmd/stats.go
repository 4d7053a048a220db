package monitorcmd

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
		Short:      "Show the CPU, memory, network and disk that tasks use",
		Long: `Show the CPU, memory, network and disk that running tasks use, on all machines.

On a terminal the table is live until Ctrl-C. Elsewhere, and in other formats, it is printed
once, unless -w is given.

The numbers are those of docker stats: 100% is one core, memory is without the inactive page
cache, and the limit is the machine's memory if the task has none. A plain process, a sidecar and
a task in the network of its host have no traffic of their own. Nodes that do not answer are
named on stderr. There too, a job with canaries and a domain has the share of its requests that
have failed at the canaries, and at its old tasks.`,
		Example: `  orch stats
  orch stats --no-stream web db.0
  orch stats -p shop -f node=vps1
  orch stats -w -o ndjson`,
		RunE: func(cmd *cobra.Command, names []string) error {
			names = cli.ResolveServices(env, cmd, names)
			if noStream && l.Watch {
				return exit.Usagef("--no-stream and -w do not go together")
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
	cmd.Flags().BoolVar(&noStream, "no-stream", false, "print once, also on a terminal")
	return cli.WithList[api.TaskStats](env, cmd, &l, cli.FilterKey{Name: "node"})
}
