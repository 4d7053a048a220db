package network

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
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// isolationTimeout is the limit of a request for which each node tries its packet filter.
const isolationTimeout = 3 * console.RequestTimeout

// NewNetworkCommand returns the command orch network.
func NewNetworkCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "network",
		SuggestFor: []string{"networks", "isolate"},
		Short:      "List networks and manage network isolation",
		Long: `A job joins the networks in its Compose file, its job file or orch run --network. They need not
be created. In an isolated cluster, which is the default, a container can reach only services on a
shared network. In an open cluster, it can reach every service.

A sidecar uses the networks of the task that it joins. Jobs from orch run --like and pre_start
steps use their service's networks. A job with canaries uses the networks of both versions. An
alias applies on all of a job's networks.

A network is internal if any service that is not stopped marks it as internal. A batch job's
setting applies only to that job. To mark a network without Compose:

  orch run --network back -l orch.internal-networks=back

In an isolated cluster:

  - after a deploy token's last job leaves another project's network, only an
    admin can reconnect the job, even in a rollback;
  - a new container's first packets to an IP address may be dropped (TCP
    retransmits them);
  - with Docker's userland-proxy: false, ports published with -p are closed to
    other networks on the same node;
  - you can see the rules with nft list ruleset bridge.`,
	}
	return cli.Parent(cmd, newNetworkListCommand(env), newIsolateCommand(env), newOpenCommand(env))
}

func newNetworkListCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var mode string
	name := func(n api.Network) string { return n.Name }
	printer := output.Printer[api.Network]{
		Name: name,
		Columns: []output.Column[api.Network]{
			{Head: "NETWORK", Key: "name", Cell: name},
			{Head: "INTERNAL BY", Key: "internal_by", Cell: func(n api.Network) string { return cmp.Or(n.InternalBy, "-") }},
			{Head: "JOBS", Key: "jobs", List: true, Cell: func(n api.Network) string { return strings.Join(n.Jobs, ", ") }},
		},
	}
	read := func(ctx context.Context, c console.Client) (list output.List[api.Network], _ error) {
		all, err := c.Networks(ctx)
		if err != nil {
			return list, err
		}
		mode = isolationText(all.Isolated)
		if all.Limited {
			mode = reason.ClusterLimited + "; " + reason.TryIsolateOrOpen
		}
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
		Short:   "List networks, their jobs, and whether the cluster is isolated",
		Example: "  orch network ls",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := cli.ShowList(env, cmd, &l, printer, "list networks", read)
			if err == nil && (l.Format == "table" || l.Format == "wide") {
				env.Report().Notef("%s", mode)
			}
			return err
		},
	}
	return cli.WithList[api.Network](env, cmd, &l)
}

func isolationText(isolated bool) string {
	if isolated {
		return "the cluster is isolated: containers can reach only services on a shared network"
	}
	return "the cluster is open: every container can reach every service"
}

func newIsolateCommand(env *console.Env) *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "isolate",
		Short: "Restrict containers to services on a shared network",
		Long: `Restrict containers to services on a shared network, and block outbound traffic from containers
whose networks are all internal. Tasks are not restarted, but connections that are no longer
allowed are closed.

The command first lists the connections that would be blocked, based on traffic seen since the
agents started, and asks for confirmation. It fails if a node is down or cannot filter packets.`,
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
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not prompt for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the connections that would be blocked, without changing anything")
	return cmd
}

// reportIsolation prints what isolation cuts, and returns whether the cluster is isolated already. It fails if there are obstacles.
func reportIsolation(ctx context.Context, env *console.Env, c console.Client) (isolated bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, isolationTimeout)
	defer cancel()
	report, err := c.IsolationReport(ctx)
	if err != nil {
		return false, fmt.Errorf("cannot determine which connections would be blocked: %w", err)
	}
	for _, line := range reportLines(report, env.Now()) {
		output.Verbatim(env.Stdout, output.Clean(line)+"\n")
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
	cut, internal := "would be blocked: ", "would lose its egress: "
	if r.Isolated {
		cut, internal = "is blocked: ", "has no egress: "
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
	// A job that 0.4.0 has stored does not record which of its networks are internal.
	lines = append(lines, "jobs deployed with a node or client of orch 0.4.0 must be deployed again for internal networks to take effect")
	return append(lines,
		"traffic observed for "+output.Span(time.Duration(r.Watched))+"; direct connections to container IP addresses are not included")
}

// confirmIsolation returns nil if the user wants the cluster isolated.
func confirmIsolation(ctx context.Context, env *console.Env) error {
	if !env.IsTerminal(env.Stdin) {
		return exit.Usagef("cannot prompt without a terminal; review the report, then add --yes")
	}
	return console.Confirm(ctx, env, "Isolate the cluster?")
}

func newOpenCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "open",
		Short:   "Let every container reach every service",
		Long:    "Turn off network isolation. Tasks are not restarted. Nodes that are down apply the change on return.",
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
	_, err := c.SetIsolation(ctx, api.Isolation{Isolated: &isolated})
	if err != nil {
		return fmt.Errorf("cannot set the isolation: %w", err)
	}
	_, err = fmt.Fprintln(env.Stdout, isolationText(isolated))
	return err
}
