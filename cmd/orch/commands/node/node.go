package node

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewNodeCommand returns the command orch node with its subcommands. Inspect is orch node inspect, a variant of orch inspect.
func NewNodeCommand(env *console.Env, inspect *cobra.Command) *cobra.Command {
	list := NewNodesCommand(env)
	list.Use, list.Aliases = "ls", []string{"list"}
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Manage nodes",
	}
	return cli.Parent(cmd, list, inspect, newDrainCommand(env), newCordonCommand(env),
		newResumeCommand(env), newLabelCommand(env), newNodeRemoveCommand(env))
}

// A nodeChange is the common part of the commands that change nodes, such as orch node drain and orch node label.
type nodeChange struct {
	env    *console.Env
	format cli.FormatFlags
	verb   string // for errors: "cannot drain vps2"
	write  func(c console.Client, ctx context.Context, name string) (api.Node, error)
	wait   nodeWait // nil if there is nothing to wait for

	// reread has the node printed as it is after the wait, and not as write returned it.
	reread bool
}

// register adds the flags for output to cmd, and returns it.
func (n *nodeChange) register(cmd *cobra.Command) *cobra.Command {
	n.format.Register(cmd, "name")
	return cmd
}

func (n *nodeChange) run(cmd *cobra.Command, names []string) error {
	if err := cli.CheckFormat[api.Node](&n.format, n.env, cmd); err != nil {
		return err
	}
	out := &output.Collector[api.Node]{Out: n.env.Stdout, Printer: nodePrinter(n.env, false), Options: n.format.Options}
	out.Printer.Name = func(node api.Node) string { return cmp.Or(node.Name, node.ID.Short()) }
	return cli.WithClient(n.env, cmd, func(ctx context.Context, c console.Client) error {
		write := func(ctx context.Context, name string) (api.Node, error) { return n.write(c, ctx, name) }
		finish := func(node api.Node) (output.List[api.Node], error) {
			if n.wait != nil {
				if err := n.wait(ctx, c, node); err != nil {
					return output.List[api.Node]{}, err
				}
			}
			if !n.reread || n.format.Format == "name" {
				return output.One(node)
			}
			l, err := console.ReadList[api.Node](ctx, c, "/v1/nodes/"+url.PathEscape(string(node.ID)), nil)
			if err != nil {
				return l, fmt.Errorf("cannot show %s: %w", node.Name, err)
			}
			return l, nil
		}
		return console.ChangeAll(ctx, n.verb, names, out, write, finish)
	})
}

func newCordonCommand(env *console.Env) *cobra.Command {
	n := &nodeChange{env: env, verb: "cordon", write: console.Client.CordonNode, wait: untilVisible(env, showsCordon)}
	return n.register(&cobra.Command{
		Use:   "cordon NODE...|self",
		Short: "Stop scheduling new tasks on nodes",
		Long: `Stop scheduling new tasks on nodes until you run orch node resume. The setting persists across
restarts. Existing tasks keep running; to move them, use orch node drain.`,
		Example: `  orch node cordon vps2
  orch node cordon self`,
		Args: cli.NodeNames,
		RunE: n.run,
	})
}

func newResumeCommand(env *console.Env) *cobra.Command {
	n := &nodeChange{env: env, verb: "resume", reread: true, write: console.Client.ResumeNode, wait: untilVisible(env, showsResume)}
	return n.register(&cobra.Command{
		Use:        "resume NODE...",
		SuggestFor: []string{"undrain", "uncordon"},
		Short:      "Resume scheduling on drained or cordoned nodes",
		Example:    "  orch node resume vps2",
		Args:       cli.NodeNames,
		RunE:       n.run,
	})
}
