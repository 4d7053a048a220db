package agent

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/agent"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NewStartCommand returns the command orch start.
func NewStartCommand(env *console.Env) *cobra.Command {
	var f agentFlags
	var isolate bool
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start the agent on this host (runs in the foreground)",
		Long: `The agent makes this host a node, and runs in the foreground until SIGTERM or
Ctrl-C. Tasks keep running when it stops, and the next agent adopts them.

With an existing data directory, the node keeps its cluster, name and address unless you
override them. With an empty data directory, the node creates a new cluster, unless you pass --join.

Every flag can also be set as an environment variable, such as ORCH_DATA_DIR for --data-dir.

Details:
With --join, a new node joins the given peers. It retries forever and never creates its
own cluster. The join is complete once another node has connected back to it. If that connection
fails, for example behind NAT or a firewall, the node joins anyway and logs a note.

With --join dns:NAME, the node resolves NAME periodically and contacts every address. All nodes
can therefore use the same --join and token, and start in any order. SRV records include a port.
Other records use port 7071, or the port in dns:NAME:PORT.`,
		Example: `  sudo orch start
  sudo orch start --advertise tailscale0 --label zone=eu
  orch start --join dns:nodes.example.org --token-file token
  orch start --data-dir ~/n2 --ports 7170 --drivers process --join 127.0.0.1`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return &exit.UsageError{Text: "start takes no arguments: it starts the agent on this host",
					Hint: "to start a stopped job: orch restart " + args[0]}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			warnOfStartInProject(env, cmd)
			if err := f.parse(cmd, env); err != nil {
				return err
			}
			f.OpenNetworks = !isolate
			return agent.Run(cmd.Context(), f.Config)
		},
	}
	f.register(cmd.Flags(), env)
	cli.CompleteFlag(cmd, "profile", "lan", "fast")
	cmd.Flags().StringSliceVar(&f.Seeds, "join", nil,
		"gossip `HOST[:PORT]` of one or more nodes to join, or dns:NAME to use the A, AAAA and SRV records of NAME")
	cmd.Flags().BoolVar(&isolate, "isolate", true,
		"isolate a new cluster; with --isolate=false, every container can reach every service")
	return cmd
}

// warnOfStartInProject prints a warning if orch start is typed without flags in the directory of a project.
func warnOfStartInProject(env *console.Env, cmd *cobra.Command) {
	if cmd.Flags().NFlag() > 0 || !env.IsTerminal(env.Stderr) {
		return
	}
	if project := cli.LocalProject(cmd.Context(), env); project != "" {
		env.Report().Warnf("starting the agent, not a Compose project. To start the services of project %s: orch compose start", project)
	}
}
