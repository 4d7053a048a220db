package nodecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// A nodeRemoval is one run of orch node rm.
type nodeRemoval struct {
	env         *console.Env
	dryRun, yes bool
	atRisk      []string // the volumes that the user has been warned of
}

func newNodeRemoveCommand(env *console.Env) *cobra.Command {
	r := &nodeRemoval{env: env}
	n := &nodeChange{env: env, verb: "remove", confirm: r.confirm}
	n.write = func(c console.Client, ctx context.Context, name string) (api.Node, error) {
		return r.remove(ctx, c, name)
	}
	cmd := n.register(&cobra.Command{
		Use:   "rm NODE...",
		Short: "Remove unreachable nodes from the cluster",
		Long: `Remove unreachable nodes from the cluster. Until a node is removed, the other nodes keep trying to
contact it, and a small cluster warns that changes are stored on too few nodes.

A removed node is banned: if it comes back, it stops its tasks, keeps its data, and stays out
until you run orch join on it. A ban needs a majority of the nodes, and the command warns if there
is none. A ban does not stop a thief, who has the cluster secret; use orch token rotate for that.

Specify nodes by name, short ID or unique ID prefix. If a host was reinstalled under the same
name, the name refers to the unreachable node.

If the connected node sees no majority, the unreachable nodes may still be running. The command then
names the volumes that could get a second writer. On a terminal, you are asked to confirm.`,
		Example: `  orch node rm vps2
  orch node rm Jk29`,
		Args: cli.NodeNames,
		RunE: n.run,
	})
	cli.DryRunFlag(cmd, &r.dryRun)
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask if volumes could get a second writer")
	return cmd
}

// confirm asks a user on a terminal once for all the named nodes, if their removal puts volumes at risk.
func (r *nodeRemoval) confirm(ctx context.Context, c console.Client, names []string) error {
	if r.yes || r.dryRun || !console.CanAsk(r.env) {
		return nil
	}

	listCtx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(listCtx)
	if err != nil {
		return fmt.Errorf("cannot check which volumes the removal puts at risk: %w", err)
	}

	for _, node := range nodes {
		if slices.ContainsFunc(names, func(name string) bool { return mayMean(name, node) }) {
			r.warn(node)
		}
	}
	if len(r.atRisk) == 0 {
		return nil
	}
	question := fmt.Sprintf("Remove %s, and risk a second writer on %s?", strings.Join(names, ", "), strings.Join(r.atRisk, ", "))
	return console.Confirm(ctx, r.env, question)
}

// mayMean reports whether a user's argument matches the node.
func mayMean(name string, node api.Node) bool {
	return name == node.Name || strings.HasPrefix(node.ShortID, name) || strings.HasPrefix(string(node.ID), name)
}

// warn prints the risks to data of removing the node, once for each volume.
func (r *nodeRemoval) warn(node api.Node) {
	for _, warning := range node.Warnings {
		if warning.Code != api.WarnNotBanned && !slices.Contains(r.atRisk, warning.Subject) {
			r.atRisk = append(r.atRisk, warning.Subject)
			r.env.Report().Warnf("%s; %s", warning.Detail, warning.Hint)
		}
	}
}

// remove removes the named node, unless this is a dry run, and reports what that means for volumes, and if it is not banned.
func (r *nodeRemoval) remove(ctx context.Context, c console.Client, name string) (api.Node, error) {
	remove := c.RemoveNode
	if r.dryRun {
		remove = func(ctx context.Context, name string) (api.Node, error) { return findDead(ctx, c, name) }
	}
	volumes, listErr := c.Volumes(ctx)
	node, err := remove(ctx, name)
	if err != nil {
		return node, err
	}

	r.warn(node)
	r.warnIfNotBanned(ctx, c, node)
	if listErr != nil {
		r.env.Report().Warnf("cannot list the volumes that were on %s: %v", node.Name, listErr)
	}
	preview.RemovedNode(r.env.Report(), volumes, node.ID)
	return node, nil
}

// warnIfNotBanned prints a warning if the removal does not keep the node out.
func (r *nodeRemoval) warnIfNotBanned(ctx context.Context, c console.Client, node api.Node) {
	for _, warning := range node.Warnings {
		if warning.Code == api.WarnNotBanned {
			r.env.Report().Warnf("%s; %s", warning.Detail, warning.Hint)
			return
		}
	}

	// During a rolling upgrade, the connected node may run 0.9.0, which neither bans nor warns.
	const protocolWithoutBans = 3
	if version, err := c.Version(ctx); err == nil && version.Wire[1] == protocolWithoutBans {
		r.env.Report().Warnf("the removal does not ban node %s, because the connected node runs an older version of orch; "+
			"to lock it out, run: orch token rotate", node.Name)
	}
}

// findDead returns the named node, or an error if it is alive.
func findDead(ctx context.Context, c console.Client, name string) (api.Node, error) {
	n, err := c.Node(ctx, name)
	if err != nil {
		return n, err
	}
	return n, n.CheckRemovable()
}
