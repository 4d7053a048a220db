package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment/live"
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

// forEval is the annotation of orch lab up, whose output the shell evaluates.
const forEval = "orch_for_eval"

func newLabUpCommand(env *console.Env) *cobra.Command {
	count := 3
	driver := "process"
	profile := "fast"
	nat := false
	cmd := &cobra.Command{
		Use:   "up",
		Short: "Start a test cluster on this host",
		Long: `Start a cluster of real nodes on this host, and print the ORCH_API setting that points other
commands to it. Tasks run as processes, or as containers with --driver docker.

If the lab does not start, your shell keeps using its previous cluster. In the examples,
"|| echo false" then makes eval fail, so that a script with set -e stops.

When run as root, each node has its own network, which you can unplug, partition or slow down.
In a container, this requires CAP_SYS_ADMIN and CAP_NET_ADMIN. Processes run in their node's
network. With Docker, each node serves its ingress ports and domains at the address shown by
orch lab ls.

With --nat, two nodes are public servers (one if there are fewer than four nodes). The other
nodes are in two private networks behind NAT, connected through a relay. This requires root and
the process driver.`,
		Example: `  eval "$(sudo orch lab up -n 5 || echo false)"
  # two servers, and three nodes behind NAT
  eval "$(sudo orch lab up --nat || echo false)"`,
		Annotations: map[string]string{forEval: "true"},
		Args:        cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if nat && !cmd.Flags().Changed("nodes") {
				count = natNodes
			}
			if count < 1 || count > labNodes {
				return exit.Usagef("-n %d: the number of nodes must be from 1 to %d", count, labNodes)
			}
			if err := cli.CheckChoice("--driver", driver, "process", "docker"); err != nil {
				return err
			}
			if err := cli.CheckChoice("--profile", profile, "fast", "lan"); err != nil {
				return err
			}
			keep := []string{"--profile", profile}
			if nat {
				if err := checkNAT(driver); err != nil {
					return err
				}
				keep = append(keep, output.Texts(lab.Places(count), func(p lab.Place) string { return string(p) })...)
			}
			dir, err := labDir()
			if err != nil {
				return err
			}
			if err := startDaemon(cmd.Context(), dir, driver, keep); err != nil {
				return err
			}
			added, err := daemon.Call(cmd.Context(), dir, daemon.Request{Do: "add", Count: count})
			if err != nil {
				// An error of this cleanup matters less than why the lab did not come up.
				_, _ = daemon.Call(context.WithoutCancel(cmd.Context()), dir, daemon.Request{Do: "down"})
				return fmt.Errorf("the lab failed to start: %w", err)
			}
			nodes := added.Nodes
			apis := output.Texts(nodes, func(n daemon.Node) string { return n.API })
			env.Report().Notef("Started a %d-node cluster. To remove it: orch lab down", len(nodes))
			if profile == "fast" {
				env.Report().Notef("The fast profile detects failures sooner than real nodes do. For real timing: --profile lan")
			}
			if driver == "docker" {
				env.Report().Notef("Ingress ports are at %s on n1. For all nodes: orch lab ls", nodes[0].Address)
			}
			fmt.Fprintf(env.Stdout, "export ORCH_API=%s\n", strings.Join(apis, ","))
			return nil
		},
	}
	cmd.Flags().IntVarP(&count, "nodes", "n", count, "number of `NODES`")
	cmd.Flags().StringVar(&driver, "driver", driver, "run tasks as `KIND`: process or docker")
	cmd.Flags().BoolVar(&nat, "nat", false,
		"place some nodes in two networks behind NAT, and the rest on public addresses; 5 nodes by default")
	cmd.Flags().StringVar(&profile, "profile", profile, "gossip `TIMING`: \"fast\", or \"lan\" for the timeouts of real nodes")
	cli.CompleteFlag(cmd, "profile", "fast", "lan")
	cli.CompleteFlag(cmd, "driver", "process", "docker")
	return cmd
}

// checkNAT returns a usage error if this user cannot have a lab with NAT and that driver.
func checkNAT(driver string) error {
	switch {
	case driver == "docker":
		return exit.Usagef("--nat cannot be used with --driver docker: containers use the host's network")
	case errors.Is(lab.ProbeFirewall(), lab.ErrRoot):
		return &exit.UsageError{Text: "--nat needs root", Hint: "sudo orch lab up --nat"}
	case lab.ProbeFirewall() != nil:
		return exit.Usagef("--nat requires %v", lab.ProbeFirewall())
	}
	return nil
}

// startDaemon starts the lab daemon in the background with dir as its directory and args as the further arguments of orch lab keep.
// It returns when the daemon accepts requests, and fails if a lab is up already.
func startDaemon(ctx context.Context, dir, driver string, args []string) error {
	if _, err := daemon.Call(ctx, dir, daemon.Request{Do: "list"}); !errors.Is(err, daemon.ErrNoLab) {
		return &exit.UsageError{Text: "a lab is already running", Hint: "to see it, run: orch lab ls; to remove it, run: orch lab down"}
	}
	if err := removeLab(ctx, dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "keeper.log"))
	if err != nil {
		return err
	}
	defer log.Close() // the daemon has its own descriptor
	cmd, err := daemon.Command(driver, false, append([]string{"lab", "keep", dir, driver}, args...)...)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("cannot start the lab: %w", err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its log says why
		close(ended)
	}()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-ended:
			words, _ := os.ReadFile(log.Name())
			cancel(fmt.Errorf("the lab exited: %s", bytes.TrimSpace(words)))
		case <-ctx.Done():
		}
	}()
	return lab.Eventually(ctx, "the lab starts", func() error {
		_, err := daemon.Call(ctx, dir, daemon.Request{Do: "list"})
		return err
	})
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

// newLabDaemonCommand returns the hidden command orch lab keep, which runs the lab daemon. orch lab up starts it.
func newLabDaemonCommand() *cobra.Command {
	var profile string
	cmd := &cobra.Command{
		Use:    "keep DIR DRIVER [PLACE...]",
		Short:  "Run the lab daemon",
		Hidden: true,
		Args:   cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			self, err := os.Executable()
			if err != nil {
				return err
			}
			cfg := daemon.Config{Binary: self, Dir: args[0], Driver: args[1], Profile: profile, Port: labPort}
			for _, p := range args[2:] {
				cfg.Places = append(cfg.Places, lab.Place(p))
			}
			return daemon.Serve(cmd.Context(), cfg)
		},
	}
	cmd.Flags().StringVar(&profile, "profile", "fast", "`TIMING` of gossip")
	return cmd
}

// newLabServeCommand returns the hidden command that the tasks of a visited job run if the scenario names no program.
func newLabServeCommand() *cobra.Command {
	return &cobra.Command{
		Use:    live.ServeCommand + " PORT",
		Short:  "Answer the HTTP requests of a scenario",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE:   func(cmd *cobra.Command, args []string) error { return live.Serve(cmd.Context(), args[0]) },
	}
}

// NewEnclosedCommand returns the hidden command that runs as PID 1 of the PID namespace of a lab or an experiment. It runs the
// program in its arguments, and ends with that program's exit code.
func NewEnclosedCommand() *cobra.Command {
	return &cobra.Command{
		Use:                daemon.InitCommand + " PROGRAM [ARG...]",
		Short:              "Run a program as the first process of a namespace",
		Hidden:             true,
		DisableFlagParsing: true, // the words are for the program
		Args:               cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, words []string) error {
			code, err := daemon.Init(words[0], words[1:]...)
			if err == nil && code != 0 {
				err = exit.Status(code)
			}
			return err
		},
	}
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
