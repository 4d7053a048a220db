package lab

// This file has the commands that cause and heal faults in a lab.

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

// newLabFaultCommand returns a command that sends the request do, such as "kill", for the nodes in its arguments.
func newLabFaultCommand(env *console.Env, do, short string) *cobra.Command {
	return &cobra.Command{
		Use:     do + " NODE...",
		Short:   short,
		Long:    short + ".\n\n" + anyNodeHelp,
		Example: "  orch lab " + do + " n3\n  orch lab " + do + " any\n  orch lab heal      # undoes it",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return sendAndPrint(env, cmd, daemon.Request{Do: do, Nodes: args})
		},
	}
}

func newLabUnplugCommand(env *console.Env) *cobra.Command {
	cmd := newLabFaultCommand(env, "unplug", "Cut the power of nodes, so that they go silent")
	cmd.Long = `Simulate a power failure: the nodes' agents and tasks are killed, and all their packets are
dropped. Other nodes notice only after a timeout. For realistic timeouts, use orch lab up
--profile lan.

If the lab cannot drop packets, as without Linux and root, the nodes are frozen instead, and a
warning names what is missing. The kernel still responds for a frozen node, so the failure is
detected only by the gossip timeout.

` + anyNodeHelp
	return cmd
}

func newLabCutCommand(env *console.Env) *cobra.Command {
	oneWay := false
	cmd := &cobra.Command{
		Use:   "cut NODE,...[/NODE,...]",
		Short: "Partition nodes from some or all other nodes",
		Long:  "Partition nodes from some or all other nodes.\n\n" + anyNodeHelp,
		Example: `  orch lab cut n1,n2/n3,n4,n5
  orch lab cut n3
  # drops packets from n1 to n2, but not from n2 to n1
  orch lab cut --one-way n1/n2`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			from, to, both := strings.Cut(args[0], "/")
			o := daemon.Request{Do: "cut", Nodes: strings.Split(from, ","), OneWay: oneWay}
			if both {
				o.Others = strings.Split(to, ",")
			}
			return sendAndPrint(env, cmd, o)
		},
	}
	cmd.Flags().BoolVar(&oneWay, "one-way", false, "drop only the packets sent by the first group")
	return cmd
}

func newLabSlowCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "slow NODE... TIME",
		Short:   "Add round-trip latency to nodes",
		Long:    "Add round-trip latency to nodes.\n\n" + anyNodeHelp,
		Example: "  orch lab slow n2 200ms",
		Args:    cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			last := len(args) - 1
			by, err := time.ParseDuration(args[last])
			if err != nil || by < 0 || by > time.Minute {
				return exit.Usagef("invalid delay %.80q: expected a duration of at most a minute, such as 200ms", args[last])
			}
			return sendAndPrint(env, cmd, daemon.Request{Do: "slow", Nodes: args[:last], Delay: by})
		},
	}
}

func newLabHealCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "heal",
		Short:   "Restore all links, and start all nodes that were killed, unplugged or frozen",
		Example: "  orch lab heal",
		Args:    cli.NoArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return sendAndPrint(env, cmd, daemon.Request{Do: "heal"}) },
	}
}
