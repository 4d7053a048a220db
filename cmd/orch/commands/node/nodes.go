package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewNodesCommand returns the command orch nodes.
func NewNodesCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	cmd := &cobra.Command{
		Use:        "nodes",
		SuggestFor: []string{"machines", "members"},
		Short:      "List nodes, as seen by the connected node",
		Example: `  orch nodes
  orch nodes -w -f status=draining
  orch nodes -o csv`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env.AcceptOldServers()
			return cli.ShowList(env, cmd, &l, nodePrinter(env, l.NoTrunc), "list nodes",
				func(ctx context.Context, c console.Client) (output.List[api.Node], error) {
					list, err := console.ReadList(ctx, c, "/v1/nodes", func(node api.Node) bool { return keepNode(node, l.Filters) })
					forPeople := (l.Format == "table" || l.Format == "wide") && env.IsTerminal(env.Stderr)
					if v, ok := c.View(); ok && err == nil && forPeople && !l.Watch {
						env.Report().Notef("# seen from %s, %d of %d alive", v.Name, v.Alive, v.Known)
						env.Report().WarnAll(console.NameWarnings(list.Values()))
					}
					return list, err
				})
		},
	}
	return cli.WithList[api.Node](env, cmd, &l,
		cli.FilterKey{Name: "status", Values: cli.Words(api.NodeStarting, api.NodeReady, api.NodeRestarting, api.NodeDraining,
			api.NodeDrained, api.NodeFailed, api.NodeStatus(api.NodeFailed.Word()), api.NodeLeft)},
		cli.FilterKey{Name: "driver"}, cli.FilterKey{Name: "label"})
}

func keepNode(node api.Node, filters map[string][]string) bool {
	hasStatus := cli.Matches(filters["status"], string(node.Status)) || cli.Matches(filters["status"], node.Status.Word())
	return hasStatus && cli.HasLabels(node.Labels, filters["label"]) &&
		(len(filters["driver"]) == 0 || slices.ContainsFunc(node.Drivers, func(d string) bool { return cli.Matches(filters["driver"], d) }))
}

// nodePrinter prints nodes, with whole ids if asked to.
func nodePrinter(env *console.Env, wholeIDs bool) output.Printer[api.Node] {
	id := func(n api.Node) string {
		if wholeIDs {
			return string(n.ID)
		}
		return n.ID.Short()
	}
	// free returns s, or "-" for a node that is down and so has no free resources.
	free := func(n api.Node, s string) string {
		if n.Status == api.NodeFailed || n.Status == api.NodeLeft || n.Status == api.NodeRestarting {
			return "-"
		}
		return s
	}
	return output.Printer[api.Node]{
		Name: id,
		Columns: []output.Column[api.Node]{
			{Head: "NAME", Cell: func(n api.Node) string {
				if n.Self {
					return n.Name + " *"
				}
				return n.Name
			}},
			{Key: "name", Cell: func(n api.Node) string { return n.Name }},
			{Head: "ID", Key: "id", Cell: id, Value: func(n api.Node) string { return string(n.ID) }},
			{Head: "STATUS", State: true, Cell: nodeStatus},
			{Key: "status", Cell: func(n api.Node) string { return string(n.Status) }},
			{Head: "CPUS (FREE)", Minor: 2, Cell: func(n api.Node) string {
				return n.Capacity.CPUs.String() + " (" + free(n, n.Free.CPUs.String()) + ")"
			}},
			{Key: "cpus", Cell: func(n api.Node) string { return n.Capacity.CPUs.String() }},
			{Key: "cpus_free", Cell: func(n api.Node) string { return free(n, n.Free.CPUs.String()) }},
			{Head: "MEMORY (FREE)", Minor: 3, Cell: func(n api.Node) string {
				return n.Capacity.Memory.String() + " (" + free(n, n.Free.Memory.String()) + ")"
			}},
			{Key: "memory", Cell: func(n api.Node) string { return jobview.InBytes(n.Capacity.Memory) }},
			{Key: "memory_free", Cell: func(n api.Node) string { return free(n, jobview.InBytes(n.Free.Memory)) }},
			{Head: "DISK FREE", Minor: 7, Cell: func(n api.Node) string { return diskFree(n, roundedDown) }},
			{Head: "TASKS", Key: "tasks", Minor: 1, Cell: func(n api.Node) string { return strconv.Itoa(n.Tasks) }},
			{Head: "DRIVERS", Key: "drivers", Minor: 5, Cell: func(n api.Node) string { return cmp.Or(strings.Join(n.Drivers, ","), "-") }},
			{Head: "ADDRESS", Key: "address", Minor: 4, Cell: nodeAddress, Value: func(n api.Node) string { return n.Address }},
			{Head: "VERSION", Key: "version", Minor: 8, Cell: func(n api.Node) string { return n.Version }},
			{Head: "SEEN", Key: "seen_at", Minor: 6, Age: true, Cell: func(n api.Node) string {
				if n.Self {
					return "now"
				}
				return output.Ago(env.Now(), n.SeenAt)
			}, Value: func(n api.Node) string { return output.Timestamp(n.SeenAt) }},
			{Head: "COMMIT", Wide: true, Cell: func(n api.Node) string { return cmp.Or(n.Commit, "-") }},
			{Head: "OS/ARCH", Key: "platform", Wide: true, Cell: func(n api.Node) string { return n.OS + "/" + n.Arch }},
			{Head: "LABELS", Key: "labels", Wide: true, Cell: func(n api.Node) string { return cmp.Or(jobview.LabelsText(n.Labels), "-") }},
			{Head: "GPUS", Wide: true, Cell: func(n api.Node) string { return strconv.Itoa(n.GPUs) }},
			{Head: "REASON", Key: "reason", Wide: true, Cell: func(n api.Node) string { return n.Reason }},
			{Key: "cordoned", Cell: func(n api.Node) string { return strconv.FormatBool(n.Cordoned) }},
			{Key: "gpus", Cell: func(n api.Node) string { return strconv.Itoa(n.GPUs) }},
			{Key: "disk_free", Cell: func(n api.Node) string { return diskFree(n, jobview.InBytes) }},
			{Key: "commit", Cell: func(n api.Node) string { return n.Commit }},
		},
	}
}

// namedRelayed is how many members of a relay orch nodes names. More are counted.
const namedRelayed = 3

// nodeAddress returns the ADDRESS cell of orch nodes. It says if the node is not reached there, since two homes may use one address.
func nodeAddress(n api.Node) string {
	switch {
	case n.Via != "":
		return n.Address + " (via " + n.Via + ")"
	case n.Undialable:
		return n.Address + " (behind NAT)"
	case len(n.RelayFor) > namedRelayed:
		return fmt.Sprintf("%s (relay for %d nodes)", n.Address, len(n.RelayFor))
	case len(n.RelayFor) > 0:
		return n.Address + " (relay for " + strings.Join(n.RelayFor, ", ") + ")"
	}
	return n.Address
}

// diskFree returns the free disk space of a node, formatted with format, or "-" if it is not known.
func diskFree(n api.Node, format func(api.Bytes) string) string {
	if n.Disk == nil {
		return "-"
	}
	return format(n.Disk.Free)
}

// roundedDown formats b, rounded down to whole GiB if it is at least 10 GiB.
func roundedDown(b api.Bytes) string {
	if b >= 10<<30 {
		b = b >> 30 << 30
	}
	return b.String()
}

// nodeStatus returns the STATUS cell of orch nodes: the node's status, and in parentheses its note and its old agents.
func nodeStatus(node api.Node) string {
	var notes []string
	if note := statusNote(node); note != "" {
		notes = append(notes, note)
	}
	if node.OldAgents > 0 {
		notes = append(notes, output.Count(node.OldAgents, "old agent"))
	}
	if len(notes) == 0 {
		return node.Status.Word()
	}
	return fmt.Sprintf("%s (%s)", node.Status.Word(), strings.Join(notes, ", "))
}

// statusNote returns what matters most beside a node's status, such as an alarm or the tasks left to drain, or "".
func statusNote(node api.Node) string {
	has := node.HasAlarm
	switch {
	case has(api.AlarmRemoved):
		return "removed"
	case node.Silent:
		return "silent"
	case has(api.AlarmClone):
		return "has a clone"
	case has(api.AlarmTableLost):
		return "table lost"
	case has(api.AlarmDiskFull):
		return "disk full"
	case has(api.AlarmSnap):
		return "Docker from snap"
	case node.Status == api.NodeRestarting && node.Restarting > 0:
		return output.Span(time.Duration(node.Restarting)) + " left"
	case node.Status == api.NodeDraining:
		return fmt.Sprintf("%d left", node.Tasks)
	case node.Status == api.NodeReady && len(node.Unusable) > 0:
		return "no " + strings.Join(node.Unusable, ", ")
	case node.Status == api.NodeReady && node.Cordoned:
		return "cordoned"
	case node.Status == api.NodeReady && node.NoTaskNetwork != "":
		return "no task network"
	}
	return ""
}
