package commands

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/commands/agent"
	"github.com/exitae337/orchestergo/cmd/orch/commands/cluster"
	"github.com/exitae337/orchestergo/cmd/orch/commands/compose"
	"github.com/exitae337/orchestergo/cmd/orch/commands/context"
	"github.com/exitae337/orchestergo/cmd/orch/commands/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/commands/host"
	"github.com/exitae337/orchestergo/cmd/orch/commands/image"
	"github.com/exitae337/orchestergo/cmd/orch/commands/job"
	"github.com/exitae337/orchestergo/cmd/orch/commands/lab"
	"github.com/exitae337/orchestergo/cmd/orch/commands/monitor"
	"github.com/exitae337/orchestergo/cmd/orch/commands/network"
	"github.com/exitae337/orchestergo/cmd/orch/commands/node"
	"github.com/exitae337/orchestergo/cmd/orch/commands/secret"
	"github.com/exitae337/orchestergo/cmd/orch/commands/volume"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// newRoot makes the command orch. It has the table of commands, in which each has a line.
func newRoot(env *console.Env) *cobra.Command {
	root := &cobra.Command{
		Use:               "orch",
		Short:             "orch: containers on your machines, with no master",
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	}
	root.SetIn(env.Stdin)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().String("api", "",
		"nodes to connect to\nthey are tried in order: `HOST:PORT,...`, ssh://USER@HOST or unix:///PATH "+
			"(default $ORCH_API, then a context, then "+console.DefaultAPI+")")
	root.PersistentFlags().String("context", "",
		"use the context `NAME`\ndefaults to $ORCH_CONTEXT, then the current context")
	root.PersistentFlags().String("color", "auto", "`WHEN` to use colours: auto, always or never")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckContextFlag(env, cmd); err != nil {
			return err
		}
		if err := cli.CheckDockerVariables(env, cmd); err != nil {
			return err
		}
		cli.KeepTargetInHints(env, cmd)
		cli.KeepProjectInHints(env, cmd)
		when, _ := cmd.Flags().GetString("color")
		return cli.CheckChoice("--color", when, "auto", "always", "never")
	}

	group := func(id, title string, cmds ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, cmd := range cmds {
			cmd.GroupID = id
			root.AddCommand(cmd)
		}
	}
	group("common", "Common commands:",
		cli.ForThisMachine(agent.NewStartCommand(env)),
		cli.ForThisMachine(agent.NewJoinCommand(env)),
		node.NewNodesCommand(env),
		host.NewInstallCommand(env, env.Version),
		deploy.NewCommand(env),
		job.NewRunCommand(env),
		job.NewApplyCommand(env),
		job.NewPsCommand(env),
		job.NewLogsCommand(env),
		job.NewExecCommand(env),
		monitor.NewStatusCommand(env),
		job.NewRollbackCommand(env),
		job.NewRemoveCommand(env),
		monitor.NewUICommand(env),
	)
	group("jobs", "Jobs and projects:",
		compose.NewCommand(env),
		job.NewProjectsCommand(env),
		job.NewJobsCommand(env),
		job.NewJobCommand(env),
		job.NewUpdateCommand(env),
		job.NewPromoteCommand(env),
		job.NewHistoryCommand(env),
		job.NewScaleCommand(env),
		job.NewStopCommand(env),
		job.NewRestartCommand(env),
		job.NewMoveCommand(env),
		job.NewWaitCommand(env),
		cluster.NewRecoverCommand(env),
	)
	group("data", "Data, images and secrets:",
		volume.NewVolumeCommand(env),
		job.NewCopyCommand(env),
		image.NewImageCommand(env),
		secret.NewSecretCommand(env),
		secret.NewLoginCommand(env),
		secret.NewLogoutCommand(env),
	)
	group("network", "Networking:",
		network.NewServicesCommand(env),
		network.NewNetworkCommand(env),
		network.NewDomainCommand(env),
		network.NewAddressCommand(env),
		network.NewPortForwardCommand(env),
	)
	group("monitor", "Monitoring and troubleshooting:",
		monitor.NewInspectCommand(env),
		job.NewExplainCommand(env),
		monitor.NewEventsCommand(env),
		monitor.NewStatsCommand(env),
		monitor.NewCheckCommand(env),
		monitor.NewNotifyCommand(env),
	)
	group("cluster", "Cluster management:",
		node.NewNodeCommand(env, monitor.NewNodeInspectCommand(env)),
		host.NewUpgradeCommand(env, env.Version),
		host.NewUninstallCommand(env),
		node.NewRebalanceCommand(env),
		cluster.NewClusterCommand(env),
		cluster.NewTokenCommand(env),
		cluster.NewAPITokenCommand(env),
	)
	group("agent", "Agent on this host:",
		agent.NewLeaveCommand(env),
		cli.ForThisMachine(agent.NewSystemdCommand(env)),
	)
	group("lab", "Testing and simulation:",
		cli.ForThisMachine(lab.NewLabCommand(env)),
		cli.ForThisMachine(lab.NewScenarioCommand(env, env.Version)),
		lab.NewSimulateCommand(env),
	)
	group("orch", "Client:",
		context.NewCommand(env),
		newVersionCommand(env),
	)
	root.AddCommand( // hidden
		image.NewImagesCommand(env),
		agent.NewGatewayCommand(),
		agent.NewUnfilterCommand(),
		agent.NewAttendCommand(),
		lab.NewEnclosedCommand(),
		agent.NewFenceCommand(env),
		agent.NewReloadCommand(env),
		cli.ForThisMachine(agent.NewDialStdioCommand(env)),
	)
	root.SetCompletionCommandGroupID("orch")
	addVersionFlag(root, env.Version)
	addHelp(root)
	root.InitDefaultCompletionCmd()
	if c, _, err := root.Find([]string{"completion"}); err == nil { // cobra's accepts any argument
		cli.Parent(c)
	}
	context.CompleteFlag(env, root)
	cli.RegisterCompletion(env, root)
	return cli.Parent(root)
}
