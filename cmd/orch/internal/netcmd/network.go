package netcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// isolationTimeout is the limit of a request for which each node tries its packet filter.
const isolationTimeout = 3 * console.RequestTimeout

// NewNetworkCommand returns the command orch network.
func NewNetworkCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "network",
		SuggestFor: []string{"networks", "isolate"},
		Short:      "List networks, and set whether they keep jobs apart",
		Long: `A job is on the networks of its Compose file, or of orch run --network. None has to be created.
In an isolated cluster, a container reaches only services with which it shares a network.
In an open cluster, it reaches all.

A sidecar has the networks of the task that it joins. orch run --like and the steps of pre_start have
those of their service, and a job with canaries those of both versions. An alias holds on all
networks of its job.

A network is internal if a service that is not stopped says so; the mark of a batch job holds only
for that job. Without Compose: orch run --network back -l orch.internal-networks=back

In an isolated cluster:
  - once the last job of a deploy token has left a network of another project, only an admin can
    put it back, also in a rollback;
  - the first packets of a new container to an IP address may be lost, and TCP repeats them;
  - with Docker's userland-proxy: false, a port of -p is closed to other networks on its machine;
  - nft list ruleset bridge shows the rules.`,
	}
	return cli.Parent(cmd, newNetworkListCommand(env), newIsolateCommand(env), newOpenCommand(env))
}

func newNetworkListCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var isolated bool
	name := func(n api.Network) string { return n.Name }
	printer := output.Printer[api.Network]{
		Name: name,
		Columns: []output.Column[api.Network]{
			{Head: "NETWORK", Key: "name", Cell: name},
			{Head: "INTERNAL BY", Key: "internal_by", Cell: func(n api.Network) string { return cmp.Or(n.InternalBy, "-") }},
			{Head: "JOBS", Key: "jobs", Cell: func(n api.Network) string { return strings.Join(n.Jobs, ", ") }},
		},
	}
	read := func(ctx context.Context, c console.Client) (list output.List[api.Network], _ error) {
		all, err := console.AskNetworks(ctx, c, api.NetworkServer.Networks)
		if err != nil {
			return list, err
		}
		isolated = all.Isolated
		list, err = output.All(all.Networks)
		if err != nil {
			return list, err
		}
		body, err := json.Marshal(all)
		list.Body = append(body, '\n')
		return list, err
	}
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List networks with their jobs, and say whether the cluster is isolated",
		Example: "  orch network ls",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := cli.ShowList(env, cmd, &l, printer, "list networks", read)
			if err == nil && (l.Format == "table" || l.Format == "wide") {
				env.Report().Notef("%s", isolationText(isolated))
			}
			return err
		},
	}
	return cli.WithList[api.Network](env, cmd, &l)
}

func isolationText(isolated bool) string {
	if isolated {
		return "the cluster is isolated: a container reaches only services with which it shares a network"
	}
	return "the cluster is open: every container reaches every service"
}

func newIsolateCommand(env *console.Env) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "isolate",
		Short: "Let containers reach only services with which they share a network",
		Long: `Let containers reach only services with which they share a network, and take egress from
those whose networks are all internal. No task restarts, but forbidden connections end.

First it reports what would be cut, by the connections that the agents have seen since they
started, and asks. It refuses while a member is down, runs an older orch, or cannot filter
packets. Afterwards, nodes of 0.4.0 and earlier cannot join.`,
		Example: "  orch network isolate --dry-run\n  orch network isolate --yes",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				isolated, err := reportIsolation(ctx, env, c)
				if err != nil || dryRun {
					return err
				}
				if !yes && !isolated {
					if err := confirmIsolation(ctx, env); err != nil {
						return err
					}
				}
				return setIsolation(ctx, env, c, true)
			})
		},
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "report what would be cut, and change nothing")
	return cmd
}

// reportIsolation prints what isolation cuts, and returns whether the cluster is isolated already. It fails if there are obstacles.
func reportIsolation(ctx context.Context, env *console.Env, c console.Client) (isolated bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, isolationTimeout)
	defer cancel()
	report, err := console.AskNetworks(ctx, c, api.NetworkServer.IsolationReport)
	if err != nil {
		return false, fmt.Errorf("cannot find out what isolation would cut: %w", err)
	}
	for _, line := range reportLines(report, env.Now()) {
		fmt.Fprintln(env.Stdout, output.Clean(line))
	}
	for _, why := range report.Obstacles {
		env.Report().Errorf("%s", why)
	}
	if len(report.Obstacles) > 0 {
		return report.Isolated, exit.Status(exit.Refused)
	}
	return report.Isolated, nil
}

func reportLines(r api.IsolationReport, now time.Time) (lines []string) {
	cut, internal := "would be cut: ", "would lose its egress: "
	if r.Isolated {
		cut, internal = "is cut: ", "has no egress: "
	}
	for _, d := range r.Denials {
		lines = append(lines, cut+jobview.DenialText(d, now))
	}
	if len(r.Denials) == 0 {
		lines = append(lines, "no connection was seen between jobs that share no network")
	}
	for _, job := range r.Internal {
		lines = append(lines, internal+job)
	}
	lines = append(lines, "jobs that orch 0.4.0 or its client has deployed know of internal only after a deploy with this release")
	return append(lines, "watched for "+output.Span(time.Duration(r.Watched))+"; connections to addresses of containers are not seen")
}

// confirmIsolation returns nil if the user wants the cluster isolated.
func confirmIsolation(ctx context.Context, env *console.Env) error {
	if !env.IsTerminal(env.Stdin) {
		return exit.Usagef("nobody can be asked here: read the report, and add --yes")
	}
	return console.Confirm(ctx, env, "Isolate the cluster?")
}

func newOpenCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "open",
		Short:   "Let every container reach every service",
		Long:    "Undo orch network isolate. No task restarts. A node that is down follows when it returns.",
		Example: "  orch network open",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error { return setIsolation(ctx, env, c, false) })
		},
	}
}

func setIsolation(ctx context.Context, env *console.Env, c console.Client, isolated bool) error {
	ctx, cancel := context.WithTimeout(ctx, isolationTimeout)
	defer cancel()
	_, err := console.AskNetworks(ctx, c, func(s api.NetworkServer, ctx context.Context) (api.Isolation, error) {
		return s.SetIsolation(ctx, api.Isolation{Isolated: &isolated})
	})
	if err != nil {
		return fmt.Errorf("cannot set the isolation: %w", err)
	}
	_, err = fmt.Fprintln(env.Stdout, isolationText(isolated))
	return err
}
