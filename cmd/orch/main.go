// Command orch is both the agent, which makes a machine a node of a cluster, and the client, which talks to the API of a node.
//
// Each command has a file of its own here. The larger ones have a package: internal/deploy, and internal/labcmd for orch lab, orch
// scenario and orch simulate. What all commands share is in internal/cli.
//
// Results go to stdout, everything else to stderr. A command reaches the cluster, the standard streams and the clock through
// [cli.Env], so that tests can run it against a fake cluster.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
	_ "time/tzdata" // for the schedules of jobs, on machines without time zones

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/install"
	"github.com/exitae337/orchestergo/cmd/orch/internal/labcmd"
	"github.com/exitae337/orchestergo/cmd/orch/internal/uninstall"
	"github.com/exitae337/orchestergo/cmd/orch/internal/upgrade"
)

func main() { os.Exit(run()) }

func run() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C kills the process
	defer cli.Logout()
	env := &cli.Env{
		Stdin:   os.Stdin,
		Stdout:  os.Stdout,
		Stderr:  os.Stderr,
		Getenv:  os.Getenv,
		Environ: os.Environ,
		IsTerminal: func(stream any) bool {
			f, ok := stream.(*os.File)
			return ok && term.IsTerminal(int(f.Fd()))
		},
		Now: time.Now,
	}
	return statusForUnit(env, execute(ctx, env, os.Args[1:]))
}

// execute runs a command line and returns its exit code.
func execute(ctx context.Context, env *cli.Env, args []string) int {
	root := newRoot(env)
	root.SetArgs(joinFlagValues(append([]string{}, args...))) // nil would mean os.Args
	cmd, err := root.ExecuteContextC(ctx)
	return report(ctx, env, cmd, err)
}

// newRoot makes the command orch with all its subcommands.
func newRoot(env *cli.Env) *cobra.Command {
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
		"node to ask, or several to try in turn: `HOST:PORT,...`, ssh://USER@HOST or unix:///PATH (default $ORCH_API, then "+cli.DefaultAPI+")")
	root.PersistentFlags().String("color", "auto", "colour states `WHEN`: auto, always or never")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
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
		newStartCommand(env), newJoinCommand(env), newLeaveCommand(env), newTokenCommand(env), newAPITokenCommand(env),
		newSystemdCommand(env))
	group("nodes", "NODES: the machines of the cluster",
		install.NewCommand(env, buildVersion()), upgrade.NewCommand(env, buildVersion()), uninstall.NewCommand(env),
		newNodesCommand(env), newNodeCommand(env), newRebalanceCommand(env), newClusterCommand(env))
	group("jobs", "JOBS: what is to run",
		newRunCommand(env), deploy.NewCommand(env), newJobsCommand(env), newJobCommand(env), newUpdateCommand(env),
		newRollbackCommand(env), newScaleCommand(env), newStopCommand(env), newRestartCommand(env), newMoveCommand(env),
		newRemoveCommand(env), newWaitCommand(env), newVolumeCommand(env), newImageCommand(env), newSecretCommand(env),
		newLoginCommand(env), newLogoutCommand(env))
	group("look", "LOOK: what runs where, and why",
		newStatusCommand(env),
		newUICommand(env), newPsCommand(env), newProjectsCommand(env), newServicesCommand(env), newDomainCommand(env),
		newInspectCommand(env), newExplainCommand(env), newHistoryCommand(env), newLogsCommand(env), newExecCommand(env),
		newPortForwardCommand(env), newEventsCommand(env), newStatsCommand(env), newCheckCommand(env), newNotifyCommand(env), newRecoverCommand(env))
	group("lab", "LAB: break a cluster on purpose",
		labcmd.NewLabCommand(env), labcmd.NewScenarioCommand(env, buildVersion()), labcmd.NewSimulateCommand(env))
	group("orch", "ORCH: this program", newVersionCommand(env))
	root.AddCommand(newGatewayCommand(), newAttendCommand(), labcmd.NewEnclosedCommand(), newFenceCommand(env), newDialStdioCommand(env))
	root.SetCompletionCommandGroupID("orch")
	addHelp(root)
	root.InitDefaultCompletionCmd()
	if c, _, err := root.Find([]string{"completion"}); err == nil { // cobra's accepts any argument
		cli.Parent(c)
	}
	cli.RegisterCompletion(env, root)
	takeServiceNames(env, root)
	return cli.Parent(root)
}
