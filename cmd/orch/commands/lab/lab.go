package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

const (
	labPort  = 7170 // the search for a free API port of the first node begins here
	labNodes = 50   // the most nodes that a lab may have, so that it does not overload the machine
	natNodes = 5    // the default with --nat: two servers, and homes of two nodes and of one
)

// NewLabCommand returns the command orch lab with its subcommands.
func NewLabCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "lab",
		Short: "Run a local test cluster and inject failures",
		Long: `Run a cluster of real nodes on this host and inject failures by hand. Use it to learn or teach
how orch recovers, or to see what your job does when a node fails.`,
		Example: `  # other commands now use this cluster
  eval "$(sudo orch lab up -n 5 || echo false)"
  orch run --name web --replicas 9 --driver process sleep 1d
  sudo orch lab unplug n3  # and see orch ps -w
  sudo orch lab cut n1,n2/n3,n4,n5
  sudo orch lab heal
  sudo orch lab down`,
	}
	return cli.Parent(cmd, newLabUpCommand(env), newLabListCommand(env),
		newLabUnplugCommand(env), newLabServeCommand(),
		newLabFaultCommand(env, "kill", "Crash the agent and the tasks of nodes; other nodes notice at once"),
		newLabFaultCommand(env, "freeze", "Suspend nodes with all their tasks, as closing a laptop does"),
		newLabCutCommand(env), newLabSlowCommand(env), newLabHealCommand(env), newLabDownCommand(), newLabDaemonCommand())
}

// labDir returns the directory that holds the socket, the log and the nodes of this user's lab.
func labDir() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("cannot determine the lab directory: %w", err)
	}
	return filepath.Join(cache, "orch-lab"), nil
}

// sendAndPrint sends a request to the lab daemon, and prints the state of the lab's nodes afterwards as a table.
func sendAndPrint(env *console.Env, cmd *cobra.Command, o daemon.Request) error {
	if slices.Contains(o.Nodes, anyNode) || slices.Contains(o.Others, anyNode) {
		listed, err := callDaemon(cmd.Context(), daemon.Request{Do: "list"})
		if err != nil {
			return err
		}
		chosen, err := chooseNodes(listed.Nodes, o.Nodes, o.Others)
		if err != nil {
			return err
		}
		env.Report().Notef("Chose %s at random", strings.Join(chosen, ", "))
	}

	response, err := callDaemon(cmd.Context(), o)
	if err != nil {
		return err
	}

	if response.Warning != "" {
		env.Report().Warnf("%s", response.Warning)
	}
	return labPrinter.PrintAll(env.Stdout, output.Options{Format: "table"}, response.Nodes)
}

// callDaemon sends a request to this user's lab daemon and returns its response. If no lab is up, it returns a usage error.
func callDaemon(ctx context.Context, o daemon.Request) (daemon.Response, error) {
	dir, err := labDir()
	if err != nil {
		return daemon.Response{}, err
	}
	response, err := daemon.Call(ctx, dir, o)
	if errors.Is(err, daemon.ErrNoLab) {
		return response, &exit.UsageError{Text: err.Error(),
			Hint: "to start a lab, run: orch lab up; root has a separate lab, see: sudo orch lab ls"}
	}
	return response, err
}

// WarnAfterFailure prints a warning if cmd, which has failed, is orch lab up and its output is captured. The shell's eval succeeds when
// there is no output, so the user's next commands would change their real cluster.
func WarnAfterFailure(env *console.Env, cmd *cobra.Command) {
	if cmd.Annotations[forEval] == "" || env.IsTerminal(env.Stdout) {
		return
	}
	env.Report().Warnf("this shell was not switched to a lab. Its orch commands still go to the same cluster as before, " +
		"which may be your real one")
}

// removeLab ends the processes that are left of a lab whose daemon was killed, and removes its directory.
func removeLab(ctx context.Context, dir string) error {
	if nodes := filepath.Join(dir, "nodes"); exists(nodes) {
		if _, err := lab.Demolish(ctx, nodes); err != nil {
			return fmt.Errorf("cannot remove an earlier lab: %w", err)
		}
	}
	return os.RemoveAll(dir)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

var labPrinter = output.Printer[daemon.Node]{
	Name: func(n daemon.Node) string { return n.Name },
	Columns: []output.Column[daemon.Node]{
		{Head: "NODE", Key: "name", Cell: func(n daemon.Node) string { return n.Name }},
		{Head: "STATE", Key: "state", Cell: func(n daemon.Node) string { return n.State }},
		{Head: "API", Key: "api", Cell: func(n daemon.Node) string { return n.API }},
		{Head: "LINK", Key: "fault", Cell: func(n daemon.Node) string { return n.Fault }},
		{Head: "ADDRESS", Key: "address", Cell: func(n daemon.Node) string { return n.Address }},
	},
}

func newLabListCommand(env *console.Env) *cobra.Command {
	f := &cli.FormatFlags{}
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list", "ps"},
		Short:   "List the lab's nodes and injected faults",
		Example: "  orch lab ls -o json",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			response, err := callDaemon(cmd.Context(), daemon.Request{Do: "list"})
			if err != nil {
				return err
			}
			return labPrinter.PrintAll(env.Stdout, f.Options, response.Nodes)
		},
	}
	return cli.WithFormat[daemon.Node](env, cmd, f, "table")
}

func newLabDownCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "down",
		Short:   "Stop and remove the lab and all its tasks",
		Example: "  orch lab down",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir, err := labDir()
			if err != nil {
				return err
			}
			if _, err := callDaemon(cmd.Context(), daemon.Request{Do: "down"}); err != nil {
				if !exists(dir) {
					return err
				}
				return removeLab(cmd.Context(), dir) // the daemon was killed, and has left its directory
			}
			return lab.Eventually(cmd.Context(), "the lab stops", func() error {
				if exists(dir) {
					return errors.New("the lab directory still exists: " + dir)
				}
				return nil
			})
		},
	}
}
