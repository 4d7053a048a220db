package agentcmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/agent"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NewStartCommand returns the command orch start.
func NewStartCommand(env *console.Env) *cobra.Command {
	var f agentFlags
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Make this machine a node (runs in the foreground)",
		Long: `Make this machine a node. The agent runs in the foreground until SIGTERM or Ctrl-C. Its
tasks go on, and the next agent takes them over.

If the data directory was used before, the node has the same cluster, name and address as
before, unless you give others. If it is empty, the node starts a new cluster or, with
--join, joins the cluster of the given peers. Then it tries for ever, and never starts a
cluster of its own. It becomes a member once a member has dialled it back. If that fails, as
behind NAT or a firewall, it joins with a note; but while a member runs 0.3.0, it exits.

With --join dns:NAME, the node asks the DNS again and again, and calls all nodes that NAME
stands for. So all nodes can have the same --join and the same token, and start in any order.
SRV records give ports. Other addresses have the port 7071, or that of dns:NAME:PORT.

Every flag can also be given as an environment variable: ORCH_DATA_DIR for --data-dir.`,
		Example: `  sudo orch start --isolate
  sudo orch start --advertise tailscale0 --label zone=eu
  orch start --join dns:nodes.example.org --token-file token
  orch start --data-dir ~/n2 --ports 7170 --drivers process --join 127.0.0.1`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return &exit.UsageError{Text: "start takes no argument: it makes this machine a node",
					Hint: "to start a stopped job: orch restart " + args[0]}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			warnOfStartInProject(env, cmd)
			if err := f.parse(cmd, env); err != nil {
				return err
			}
			return agent.Run(cmd.Context(), f.Config)
		},
	}
	f.register(cmd.Flags(), env)
	cli.CompleteFlag(cmd, "profile", "lan", "fast")
	cmd.Flags().StringSliceVar(&f.Seeds, "join", nil,
		"`HOST[:PORT]` of the gossip of a member, or several; or dns:NAME, for all nodes that the A, AAAA and SRV records of NAME give")
	cmd.Flags().BoolVar(&f.Isolate, "isolate", false, "in a new cluster, let containers reach only services with which they share a network")
	return cmd
}

// warnOfStartInProject prints a warning if orch start is typed without flags in the directory of a project.
func warnOfStartInProject(env *console.Env, cmd *cobra.Command) {
	if cmd.Flags().NFlag() > 0 || !env.IsTerminal(env.Stderr) {
		return
	}
	if project := cli.LocalProject(cmd.Context(), env); project != "" {
		env.Report().Warnf("this makes the machine a node. For the services of the project %s: orch compose start", project)
	}
}
