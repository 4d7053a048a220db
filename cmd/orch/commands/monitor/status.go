package monitor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// screenAlerts is how many alerts fit a screen of 24 lines, if the sentence of each takes two.
const screenAlerts = 5

type statusCommand struct {
	env          *console.Env
	format       cli.FormatFlags
	all, dismiss bool
}

// NewStatusCommand returns the command orch status.
func NewStatusCommand(env *console.Env) *cobra.Command {
	s := &statusCommand{env: env, format: cli.FormatFlags{Allowed: []string{"table", "json", "ndjson", "csv", "name"}}}
	cmd := &cobra.Command{
		Use:        "status [--dismiss [JOB|VOLUME|NODE...]]",
		SuggestFor: []string{"alerts", "health", "info"},
		Short:      "Show a summary of nodes, jobs and alerts",
		Long: `Show a summary of nodes, jobs and alerts. Each alert shows the problem, when it began, and a
suggested command. Formats other than table include only the alerts.

An alert clears when its cause is resolved. An alert about a past event, such as a rolled-back
update, clears after the next successful update or run. You can also clear it with --dismiss,
for all jobs or the given jobs.

To dismiss an alert about data, specify the volume's name. The volume is kept. To dismiss an
alert about a single relay, an agent crash or a missing task network, specify the node's name.
The first two return when another node joins or the agent crashes again.

The exit code is 0 if there are no alerts and 6 if there are. Any other code means that the
status could not be determined.`,
		Example: `  orch status
  orch status --dismiss nightly-backup
  orch status -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			args = cli.ResolveServices(env, cmd, args)
			if len(args) > 0 && !s.dismiss {
				return &exit.UsageError{Text: "orch status shows the whole cluster and accepts names only with --dismiss",
					Hint: "to see a job's tasks, run: orch ps " + output.Clean(args[0])}
			}
			if target, _ := cli.FindTarget(env, cmd); target.Context != nil && s.format.Format == "table" {
				env.Report().Notef("Using context %q", target.Context.Name)
			}
			return cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error { return s.run(ctx, c, args) })
		},
	}
	cmd.Flags().BoolVarP(&s.all, "all", "a", false, "list all alerts, even if they do not fit on the screen")
	cmd.Flags().BoolVar(&s.dismiss, "dismiss", false, "first dismiss alerts about past events, on all nodes")
	return cli.WithFormat[api.Alert](env, cmd, &s.format, "table")
}

func (s *statusCommand) run(ctx context.Context, c console.Client, jobs []string) error {
	alerts, err := c.Alerts(ctx)
	if err != nil {
		return fmt.Errorf("cannot read alerts: %w", err)
	}
	if s.dismiss {
		alerts, err = s.dismissAlerts(ctx, c, alerts, jobs)
		if err != nil {
			return fmt.Errorf("cannot dismiss alerts: %w", err)
		}
	}
	if s.format.Format == "table" {
		err = s.printScreen(ctx, c, alerts)
	} else {
		err = alertPrinter().PrintAll(s.env.Stdout, s.format.Options, alerts)
	}
	if err == nil && len(alerts) > 0 {
		return exit.Status(exit.Failed)
	}
	return err
}

// dismissAlerts dismisses those of alerts that are about past events: of the named jobs, volumes and nodes, or of all jobs if there
// are no names. An alert's id is a name too. It returns the alerts that remain.
func (s *statusCommand) dismissAlerts(ctx context.Context, c console.Client, alerts []api.Alert, names []string) ([]api.Alert, error) {
	named := func(a api.Alert, name string) bool {
		return a.Dismissible && (cmp.Or(a.Volume, a.Job, a.Node) == name || a.ID == name)
	}
	for _, name := range names {
		if !slices.ContainsFunc(alerts, func(a api.Alert) bool { return named(a, name) }) {
			return nil, api.Errorf(api.Invalid, "%.200q has no alert that can be dismissed", name).
				WithHint("other alerts clear when their cause is resolved; for suggested fixes, run: orch status")
		}
	}
	var ids []string
	for _, a := range alerts {
		if jobview.IsPastOfJob(a) && len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return named(a, name) }) {
			ids = append(ids, a.ID)
		}
	}
	if len(ids) == 0 {
		s.env.Report().Notef("no alerts about past updates or runs to dismiss")
		return alerts, nil
	}
	dismissed, err := c.DismissAlerts(ctx, api.Dismissal{IDs: ids})
	if err != nil {
		return nil, err
	}
	for _, a := range dismissed {
		s.env.Report().Notef("dismissed: %s", a.About+": "+a.Message)
	}
	return slices.DeleteFunc(alerts, func(a api.Alert) bool { return slices.Contains(ids, a.ID) }), nil
}

func (s *statusCommand) printScreen(ctx context.Context, c console.Client, alerts []api.Alert) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list nodes: %w", err)
	}
	jobs, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot list jobs: %w", err)
	}
	if newer := newerThanSelf(nodes); newer != "" {
		s.env.Report().Warnf("%s runs a newer version of orch than the connected node and may report more alerts; query it with --api",
			newer)
	}
	s.env.Report().WarnAll(console.NameWarnings(nodes))
	limit := screenAlerts
	if s.all {
		limit = len(alerts)
	}
	screen := fmt.Sprintf("Nodes  %s\nJobs   %s\n\n%s\n", jobview.NodesOverview(nodes), jobview.JobsOverview(jobs),
		s.env.WithTarget(strings.Join(jobview.AlertsOverview(s.env.Now(), alerts, limit), "\n")))
	if _, err := fmt.Fprint(s.env.Stdout, screen); err != nil {
		return err
	}
	_, err = fmt.Fprint(s.env.Stdout, s.env.WithTarget(receiversOff(ctx, c)+riskyLossLine(ctx, c)+suggestRebalance(ctx, c, nodes, jobs)))
	return err
}

// receiversOff returns a line that names the receivers which are off, or "". That is no alert, since a user has asked for it.
func receiversOff(ctx context.Context, c console.Client) string {
	receivers, _ := c.Receivers(ctx) // only admins may list them
	var off []string
	for _, r := range receivers {
		if r.Off {
			off = append(off, r.Name)
		}
	}
	if len(off) == 0 {
		return ""
	}
	return "Notifications are off for " + output.Clean(strings.Join(off, ", ")) + ". To turn them on: orch notify on\n"
}

// newerThanSelf returns the name of a live node with a later release than the one that has listed the nodes, or "".
func newerThanSelf(nodes []api.Node) string {
	self := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Self })
	if self < 0 {
		return ""
	}
	for _, n := range nodes {
		if machine.IsUp(n) && wire.CompareVersions(n.Version, nodes[self].Version) > 0 {
			return n.Name
		}
	}
	return ""
}

// alertPrinter prints alerts in the formats other than the table.
func alertPrinter() output.Printer[api.Alert] {
	return output.Printer[api.Alert]{
		Name: func(a api.Alert) string { return a.ID },
		Columns: []output.Column[api.Alert]{
			{Key: "id", Cell: func(a api.Alert) string { return a.ID }},
			{Key: "kind", Cell: func(a api.Alert) string { return string(a.Kind) }},
			{Key: "about", Cell: func(a api.Alert) string { return a.About }},
			{Key: "node", Cell: func(a api.Alert) string { return a.Node }},
			{Key: "job", Cell: func(a api.Alert) string { return a.Job }},
			{Key: "volume", Cell: func(a api.Alert) string { return a.Volume }},
			{Key: "since", Cell: func(a api.Alert) string { return output.Timestamp(a.Since) }},
			{Key: "message", Cell: func(a api.Alert) string { return a.Message }},
			{Key: "command", Cell: func(a api.Alert) string { return a.Command }},
			{Key: "dismissible", Cell: func(a api.Alert) string { return strconv.FormatBool(a.Dismissible) }},
		},
	}
}
