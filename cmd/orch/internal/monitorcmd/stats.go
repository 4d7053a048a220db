package monitorcmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// statsEvery is how often orch stats asks again.
const statsEvery = time.Second

// NewStatsCommand returns the command orch stats.
func NewStatsCommand(env *cli.Env) *cobra.Command {
	var l cli.ListFlags
	var noStream bool
	var project string
	cmd := &cobra.Command{
		Use:        "stats [JOB|TASK...]",
		SuggestFor: []string{"top"},
		Short:      "Show the CPU, memory, network and disk that tasks use",
		Long: `Show the CPU, memory, network and disk that running tasks use, on all machines.

On a terminal the table is live until Ctrl-C. Elsewhere, and in other formats, it is printed
once, unless -w is given.

The numbers are those of docker stats: 100% is one core, memory is without the inactive page
cache, and the limit is the machine's memory if the task has none. A plain process, a sidecar and
a task in the network of its host have no traffic of their own. Nodes that do not answer are
named on stderr. There too, a job with canaries and a domain has the share of its requests that
have failed at the canaries, and at its old tasks.`,
		Example: `  orch stats
  orch stats --no-stream web db.0
  orch stats -p shop -f node=vps1
  orch stats -w -o ndjson`,
		RunE: func(cmd *cobra.Command, names []string) error {
			if noStream && l.Watch {
				return exit.Usagef("--no-stream and -w do not go together")
			}
			for i, name := range names {
				var err error
				names[i], err = cli.TaskOrJob(env, cmd, name)
				if err != nil {
					return err
				}
			}
			v := statsView{env: env, options: l.Options, printer: statsPrinter(l.NoTrunc)}
			table := l.Format == "table" || l.Format == "wide" || strings.HasPrefix(l.Template, "table ")
			v.redraw = table && !noStream && cli.CanRedraw(env, env.Stdout)
			v.changes = output.Changes[api.TaskStats]{Printer: v.printer, Options: l.Options}
			v.live = v.redraw || l.Watch
			return cli.WithClient(env, cmd, func(ctx context.Context, c cli.Client) error {
				f := api.StatsFilter{Names: names, Project: project}
				if project != "" {
					found, err := cli.InProject(ctx, c, project, names)
					if err != nil {
						return err
					} else if len(names) > 0 { // without names, jobs that are added later show too
						f.Names = found
					}
				}
				return v.run(ctx, c, f, l.Filters["node"])
			})
		},
	}
	cli.ProjectFlag(env, cmd, &project)
	cmd.Flags().BoolVar(&noStream, "no-stream", false, "print once, also on a terminal")
	return cli.WithList[api.TaskStats](env, cmd, &l, cli.FilterKey{Name: "node"})
}

// A statsView prints the answers of orch stats.
type statsView struct {
	env     *cli.Env
	options output.Options
	printer output.Printer[api.TaskStats]
	live    bool // it asks again and again
	redraw  bool // each answer replaces the screen

	changes output.Changes[api.TaskStats]
	warned  string // the warnings that were printed last
}

// run prints what the tasks use that f selects on the nodes, or on all if there are none. If v is live, it goes on until ctx ends.
func (v *statsView) run(ctx context.Context, c cli.Client, f api.StatsFilter, nodes []string) error {
	tick := time.NewTicker(statsEvery)
	defer tick.Stop()
	for {
		stats, err := readStats(ctx, c, f, nodes)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			return fmt.Errorf("cannot read what tasks use: %w", err)
		}
		if err := v.print(stats); err != nil || !v.live {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// readStats asks what the tasks use that f selects on each of the nodes, or on all if there are none.
func readStats(ctx context.Context, c cli.Client, f api.StatsFilter, nodes []string) (all api.Stats, _ error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	reader, err := cli.As[api.StatsReader](c)
	if err != nil {
		return all, err
	}
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	for _, f.Node = range nodes {
		one, err := reader.Stats(ctx, f)
		if api.CodeOf(err) == api.NotFound {
			return all, api.Errorf(api.NotSupported, "the node that answers runs an older orch, which does not measure tasks").
				WithHint("upgrade it, or ask another node with --api; docker stats shows the containers of one machine")
		} else if err != nil {
			return all, err
		}
		all.Tasks, all.Missing = append(all.Tasks, one.Tasks...), append(all.Missing, one.Missing...)
		all.Canaries = append(all.Canaries, one.Canaries...)
	}
	return all, nil
}

// print prints the tasks of one answer, and warns of the nodes that are missing.
func (v *statsView) print(stats api.Stats) error {
	list, err := output.All(stats.Tasks)
	if err != nil {
		return err
	}
	switch {
	case v.redraw:
		picture := bytes.NewBufferString("\x1b[H\x1b[2J")
		if err = v.printer.Print(picture, v.options, list); err == nil { // in one piece, so that it does not flicker
			_, err = picture.WriteTo(v.env.Stdout)
		}
	case v.live:
		err = v.changes.Print(v.env.Stdout, v.env.Now().UTC().Format(time.RFC3339), list)
	default:
		err = v.printer.Print(v.env.Stdout, v.options, list)
	}
	var warnings strings.Builder
	for _, s := range stats.Canaries {
		fmt.Fprintln(&warnings, jobview.RequestsText(s))
	}
	for _, m := range stats.Missing {
		fmt.Fprintf(&warnings, "warning: %s\n", output.Clean(m.Reason))
	}
	if v.redraw || warnings.String() != v.warned {
		v.warned = warnings.String()
		fmt.Fprint(v.env.Stderr, v.warned)
	}
	return err
}

// statsPrinter prints what tasks use, with whole container ids if asked to. Tables have the columns and units of docker stats.
func statsPrinter(wholeIDs bool) output.Printer[api.TaskStats] {
	type stats = api.TaskStats
	decimal := func(f float64) string { return strconv.FormatFloat(f, 'f', 2, 64) }
	network := func(s stats) []int64 {
		if s.Network == nil {
			return nil
		}
		return []int64{s.Network.Received, s.Network.Sent}
	}
	disk := func(s stats) []int64 {
		if s.Disk == nil {
			return nil
		}
		return []int64{s.Disk.Read, s.Disk.Written}
	}
	return output.Printer[stats]{
		Name: func(s stats) string { return s.Task },
		Key:  func(s stats) string { return s.Attempt + "\x00" + s.ContainerID },
		Columns: slices.Concat([]output.Column[stats]{
			{Head: "TASK", Key: "task", Cell: func(s stats) string { return s.Task }},
			{Head: "NODE", Key: "node_name", Cell: func(s stats) string { return cmp.Or(s.NodeName, s.Node.Short()) }},
			{Head: "CPU %", Key: "cpu_percent", Cell: func(s stats) string { return decimal(s.CPUPercent) + "%" },
				Value: func(s stats) string { return decimal(s.CPUPercent) }},
			{Head: "MEM USAGE / LIMIT", Key: "memory",
				Cell:  func(s stats) string { return s.Memory.String() + " / " + s.MemoryLimit.String() },
				Value: func(s stats) string { return jobview.InBytes(s.Memory) }},
			{Key: "memory_limit", Cell: func(s stats) string { return jobview.InBytes(s.MemoryLimit) }},
			{Head: "MEM %", Cell: func(s stats) string { return decimal(s.MemoryPercent()) + "%" }},
		}, trafficColumns("NET I/O", "network_received", "network_sent", network),
			trafficColumns("BLOCK I/O", "disk_read", "disk_written", disk), []output.Column[stats]{
				{Head: "PIDS", Key: "pids", Cell: func(s stats) string { return strconv.Itoa(s.PIDs) }},
				{Head: "RESERVED CPUS", Key: "reserved_cpus", Wide: true, Cell: func(s stats) string { return s.Reserved.CPUs.String() }},
				{Head: "RESERVED MEM", Key: "reserved_memory", Wide: true, Cell: func(s stats) string { return s.Reserved.Memory.String() },
					Value: func(s stats) string { return jobview.InBytes(s.Reserved.Memory) }},
				{Head: "ATTEMPT", Key: "attempt", Wide: true, Cell: func(s stats) string { return s.Attempt }},
				{Head: "CONTAINER", Key: "container_id", Wide: true, Value: func(s stats) string { return s.ContainerID },
					Cell: func(s stats) string {
						if wholeIDs {
							return s.ContainerID
						}
						return fmt.Sprintf("%.12s", s.ContainerID)
					}},
				{Key: "cpu_seconds", Cell: func(s stats) string { return decimal(s.CPUSeconds) }},
			}),
	}
}

// trafficColumns returns a column of tables with the two totals that bytes returns, and for CSV one for each. Bytes returns nil if
// they are not counted.
func trafficColumns(head, in, out string, bytes func(api.TaskStats) []int64) []output.Column[api.TaskStats] {
	cell := func(format func([]int64) string) func(api.TaskStats) string {
		return func(s api.TaskStats) string {
			if both := bytes(s); both != nil {
				return format(both)
			}
			return "-"
		}
	}
	size := func(n int64) string { return units.HumanSizeWithPrecision(float64(n), 3) }
	return []output.Column[api.TaskStats]{
		{Head: head, Cell: cell(func(n []int64) string { return size(n[0]) + " / " + size(n[1]) })},
		{Key: in, Cell: cell(func(n []int64) string { return strconv.FormatInt(n[0], 10) })},
		{Key: out, Cell: cell(func(n []int64) string { return strconv.FormatInt(n[1], 10) })},
	}
}
