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
		Short:             "Run containers on your machines, with no master",
		Long:              firstScreen,
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	}
	root.SetIn(env.Stdin)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().String("api", "",
		"node to ask, or several to try in turn: `HOST:PORT,...`, ssh://USER@HOST or unix:///PATH "+
			"(default $ORCH_API, then a context, then "+console.DefaultAPI+")")
	root.PersistentFlags().String("context", "",
		"ask the cluster of the context `NAME` (default $ORCH_CONTEXT, then that of orch context show)")
	root.PersistentFlags().String("color", "auto", "colour states `WHEN`: auto, always or never")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckContextFlag(env, cmd); err != nil {
			return err
		}
		if err := cli.CheckDockerVariables(env, cmd); err != nil {
			return err
		}
		cli.KeepTargetInHints(env, cmd)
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
	group("agent", "AGENT: this machine",
		cli.ForThisMachine(agentcmd.NewStartCommand(env)),
		cli.ForThisMachine(agentcmd.NewJoinCommand(env)),
		agentcmd.NewLeaveCommand(env),
		clustercmd.NewTokenCommand(env),
		clustercmd.NewAPITokenCommand(env),
		cli.ForThisMachine(agentcmd.NewSystemdCommand(env)),
	)
	group("nodes", "NODES: the machines of the cluster",
		hostcmd.NewInstallCommand(env, env.Version),
		hostcmd.NewUpgradeCommand(env, env.Version),
		hostcmd.NewUninstallCommand(env),
		nodecmd.NewNodesCommand(env),
		nodecmd.NewNodeCommand(env, monitorcmd.NewNodeInspectCommand(env)),
		nodecmd.NewRebalanceCommand(env),
		clustercmd.NewClusterCommand(env),
	)
	group("jobs", "JOBS: what is to run",
		jobcmd.NewRunCommand(env),
		deploycmd.NewCommand(env),
		composecmd.NewCommand(env),
		jobcmd.NewJobsCommand(env),
		jobcmd.NewJobCommand(env),
		jobcmd.NewUpdateCommand(env),
		jobcmd.NewRollbackCommand(env),
		jobcmd.NewPromoteCommand(env),
		jobcmd.NewScaleCommand(env),
		jobcmd.NewStopCommand(env),
		jobcmd.NewRestartCommand(env),
		jobcmd.NewMoveCommand(env),
		jobcmd.NewRemoveCommand(env),
		jobcmd.NewWaitCommand(env),
		volumecmd.NewVolumeCommand(env),
		imagecmd.NewImageCommand(env),
		secretcmd.NewSecretCommand(env),
		secretcmd.NewLoginCommand(env),
		secretcmd.NewLogoutCommand(env),
	)
	group("look", "LOOK: what runs where, and why",
		monitorcmd.NewStatusCommand(env),
		monitorcmd.NewUICommand(env),
		jobcmd.NewPsCommand(env),
		jobcmd.NewProjectsCommand(env),
		netcmd.NewServicesCommand(env),
		netcmd.NewNetworkCommand(env),
		netcmd.NewDomainCommand(env),
		netcmd.NewAddressCommand(env),
		monitorcmd.NewInspectCommand(env),
		jobcmd.NewExplainCommand(env),
		jobcmd.NewHistoryCommand(env),
		jobcmd.NewLogsCommand(env),
		jobcmd.NewExecCommand(env),
		jobcmd.NewCopyCommand(env),
		netcmd.NewPortForwardCommand(env),
		monitorcmd.NewEventsCommand(env),
		monitorcmd.NewStatsCommand(env),
		monitorcmd.NewCheckCommand(env),
		monitorcmd.NewNotifyCommand(env),
		clustercmd.NewRecoverCommand(env),
	)
	group("lab", "LAB: break a cluster on purpose",
		cli.ForThisMachine(labcmd.NewLabCommand(env)),
		cli.ForThisMachine(labcmd.NewScenarioCommand(env, env.Version)),
		labcmd.NewSimulateCommand(env),
	)
	group("orch", "ORCH: this program",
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
