package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func newLabelCommand(env *console.Env) *cobra.Command {
	var change api.LabelChange
	n := &nodeChange{env: env, verb: "label", wait: untilVisible(env, showsLabels), write: func(c console.Client, ctx context.Context, name string) (api.Node, error) {
		node, err := c.LabelNode(ctx, name, change)
		if err == nil {
			sayKept(env, node, change)
		}
		return node, err
	}}
	return n.register(&cobra.Command{
		Use:   "label NODE K=V...|K-...",
		Short: "Set or remove labels of a node",
		Long: `Set node labels with K=V, or remove them with K-. Labels persist across restarts. They override
labels from orch start --label, which apply again when the override is removed.

Tasks are spread across the values of the zone label, or of the label in the job's
--spread-over. If the node no longer meets a job's --constraint, the job's tasks move to other
nodes.

The label orch:pool=NAME dedicates the node. It then takes only global jobs, and jobs with
--constraint node.labels.orch:pool==NAME or an == constraint on its name or ID. Other tasks move
to other nodes, unless their data is on this one.`,
		Example: `  orch node label vps2 zone=eu disk=ssd
  orch node label vps2 disk-
  orch node label gpu1 orch:pool=gpu`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			change, err = parseLabels(cmd, args)
			if err != nil {
				return err
			}
			return n.run(cmd, args[:1])
		},
	})
}

// parseLabels parses the arguments of orch node label: after the node, K=V sets a label and K- removes one.
func parseLabels(cmd *cobra.Command, args []string) (api.LabelChange, error) {
	if err := cli.NodeNames(cmd, args[:min(1, len(args))]); err != nil {
		return nil, err
	}
	if len(args) == 1 {
		return nil, exit.Usagef("missing labels; usage: %s NODE K=V... K-...", cmd.CommandPath())
	}
	change := api.LabelChange{}
	for _, arg := range args[1:] {
		label, removed := strings.CutSuffix(arg, "-")
		if strings.Contains(arg, "=") { // the "-" belongs to the value
			label, removed = arg, false
		}
		if removed && label == api.PoolLabel {
			label += "=any" // a removal needs no pool name
		}
		key, value, err := api.ParseNodeLabel(label)
		if err == nil && !removed && !strings.Contains(arg, "=") {
			err = fmt.Errorf("use %s=VALUE to set the label, or %s- to remove it", key, key)
		}
		if _, twice := change[key]; err == nil && twice {
			err = fmt.Errorf("%s is given twice", key)
		}
		if err != nil {
			return nil, exit.Usagef("%.80q: %s", arg, err)
		}
		change[key] = &value
		if removed {
			change[key] = nil
		}
	}
	return change, nil
}

// sayKept prints the labels that change removes but that the node still has, because orch start --label gave them.
func sayKept(env *console.Env, node api.Node, change api.LabelChange) {
	var kept []string
	for key, value := range change {
		if now, there := node.Labels[key]; value == nil && there {
			kept = append(kept, key+"="+now)
		}
	}
	slices.Sort(kept)
	if len(kept) > 0 {
		env.Report().Notef("Node %s keeps the labels that were set with orch start: %s", node.Name, strings.Join(kept, ", "))
	}
}
