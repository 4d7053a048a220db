package lab

// This file has orch lab up, and the hidden commands that run the lab's daemon.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/experiment/live"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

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
