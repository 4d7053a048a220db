package commands

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/agentcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clustercmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/composecmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contextcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploycmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/hostcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/imagecmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/labcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/monitorcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/netcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/nodecmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/secretcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/volumecmd"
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
		cli.ForThisMachine(agentcmd.NewStartCommand(env)),
		cli.ForThisMachine(agentcmd.NewJoinCommand(env)),
		nodecmd.NewNodesCommand(env),
		hostcmd.NewInstallCommand(env, env.Version),
		deploycmd.NewCommand(env),
		jobcmd.NewRunCommand(env),
		jobcmd.NewApplyCommand(env),
		jobcmd.NewPsCommand(env),
		jobcmd.NewLogsCommand(env),
		jobcmd.NewExecCommand(env),
		monitorcmd.NewStatusCommand(env),
		jobcmd.NewRollbackCommand(env),
		jobcmd.NewRemoveCommand(env),
		monitorcmd.NewUICommand(env),
	)
	group("jobs", "Jobs and projects:",
		composecmd.NewCommand(env),
		jobcmd.NewProjectsCommand(env),
		jobcmd.NewJobsCommand(env),
		jobcmd.NewJobCommand(env),
		jobcmd.NewUpdateCommand(env),
		jobcmd.NewPromoteCommand(env),
		jobcmd.NewHistoryCommand(env),
		jobcmd.NewScaleCommand(env),
		jobcmd.NewStopCommand(env),
		jobcmd.NewRestartCommand(env),
		jobcmd.NewMoveCommand(env),
		jobcmd.NewWaitCommand(env),
		clustercmd.NewRecoverCommand(env),
	)
	group("data", "Data, images and secrets:",
		volumecmd.NewVolumeCommand(env),
		jobcmd.NewCopyCommand(env),
		imagecmd.NewImageCommand(env),
		secretcmd.NewSecretCommand(env),
		secretcmd.NewLoginCommand(env),
		secretcmd.NewLogoutCommand(env),
	)
	group("network", "Networking:",
		netcmd.NewServicesCommand(env),
		netcmd.NewNetworkCommand(env),
		netcmd.NewDomainCommand(env),
		netcmd.NewAddressCommand(env),
		netcmd.NewPortForwardCommand(env),
	)
	group("monitor", "Monitoring and troubleshooting:",
		monitorcmd.NewInspectCommand(env),
		jobcmd.NewExplainCommand(env),
		monitorcmd.NewEventsCommand(env),
		monitorcmd.NewStatsCommand(env),
		monitorcmd.NewCheckCommand(env),
		monitorcmd.NewNotifyCommand(env),
	)
	group("cluster", "Cluster management:",
		nodecmd.NewNodeCommand(env, monitorcmd.NewNodeInspectCommand(env)),
		hostcmd.NewUpgradeCommand(env, env.Version),
		hostcmd.NewUninstallCommand(env),
		nodecmd.NewRebalanceCommand(env),
		clustercmd.NewClusterCommand(env),
		clustercmd.NewTokenCommand(env),
		clustercmd.NewAPITokenCommand(env),
	)
	group("agent", "Agent on this host:",
		agentcmd.NewLeaveCommand(env),
		cli.ForThisMachine(agentcmd.NewSystemdCommand(env)),
	)
	group("lab", "Testing and simulation:",
		cli.ForThisMachine(labcmd.NewLabCommand(env)),
		cli.ForThisMachine(labcmd.NewScenarioCommand(env, env.Version)),
		labcmd.NewSimulateCommand(env),
	)
	group("orch", "Client:",
		contextcmd.NewCommand(env),
		newVersionCommand(env),
	)
	root.AddCommand( // hidden
		imagecmd.NewImagesCommand(env),
		agentcmd.NewGatewayCommand(),
		agentcmd.NewUnfilterCommand(),
		agentcmd.NewAttendCommand(),
		labcmd.NewEnclosedCommand(),
		agentcmd.NewFenceCommand(env),
		agentcmd.NewReloadCommand(env),
		cli.ForThisMachine(agentcmd.NewDialStdioCommand(env)),
	)
	root.SetCompletionCommandGroupID("orch")
	addVersionFlag(root, env.Version)
	addHelp(root)
	root.InitDefaultCompletionCmd()
	if c, _, err := root.Find([]string{"completion"}); err == nil { // cobra's accepts any argument
		cli.Parent(c)
	}
	contextcmd.CompleteFlag(env, root)
	cli.RegisterCompletion(env, root)
	return cli.Parent(root)
}
