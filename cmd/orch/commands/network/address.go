package network

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewAddressCommand returns the command orch address.
func NewAddressCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "address",
		Short: "Manage floating IP addresses",
		Long: `Manage floating addresses (virtual IPs). Each address is held by one node on the LAN, and fails
over to another node if that node goes down. Domains and ingress ports are served at the
address, so you can point a DNS name or your router's port forwarding at it.`,
	}
	return cli.Parent(cmd, newAddressAddCommand(env), newAddressListCommand(env), newAddressRemoveCommand(env))
}

func newAddressAddCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add ADDRESS",
		Short: "Add a floating address",
		Long: `Add an unused IPv4 address on a wired LAN, and wait until one node holds it and the other nodes
can see that node. If this takes more than ten seconds, the address is removed and the reason is
printed.`,
		Example:           "  orch address add 192.168.1.50",
		Args:              cli.OneName,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		req := api.AddressRequest{Address: args[0]}
		if err := req.Validate(); err != nil {
			return exit.Usagef("%s", err)
		}
		return cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
			a, err := c.AddAddress(ctx, req)
			if err != nil {
				return fmt.Errorf("cannot add the address: %w", err)
			}
			printAddedAddress(env, a)
			return nil
		})
	}
	return cmd
}

func printAddedAddress(env *console.Env, a api.FloatingAddress) {
	var parts []string
	for _, n := range nodesIn(a, api.AddressHolds) {
		parts = append(parts, fmt.Sprintf("%s holds %s on %s", n.Node, a.Address, n.Interface))
	}
	standbys := output.Texts(nodesIn(a, api.AddressStandsBy), func(n api.AddressNode) string { return n.Node })
	switch len(standbys) {
	case 0:
		env.Report().Warnf("no standby node is available for failover; for details, run: orch address ls")
	case 1:
		parts = append(parts, standbys[0]+" is on standby")
	default:
		parts = append(parts, strings.Join(standbys, ", ")+" are on standby")
	}
	fmt.Fprintln(env.Stdout, output.Clean(strings.Join(parts, "; ")))
	env.Report().Notef("Exclude this address from your DHCP server's range")
}

func nodesIn(a api.FloatingAddress, state api.AddressState) []api.AddressNode {
	return slices.DeleteFunc(slices.Clone(a.Nodes), func(n api.AddressNode) bool { return n.State != state })
}

// An addressRow says what one node does for one address.
type addressRow struct {
	Address string `json:"address"`
	api.AddressNode
}

func newAddressListCommand(env *console.Env) *cobra.Command {
	var flags cli.ListFlags
	cmd := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List floating addresses with their active and standby nodes",
		Example: "  orch address ls",
		Args:    cli.NoArguments,
	}
	list := func(ctx context.Context, c console.Client) (output.List[addressRow], error) {
		all, err := c.FloatingAddresses(ctx)
		if err != nil {
			return output.List[addressRow]{}, err
		}
		rows := []addressRow{}
		for _, a := range all {
			for _, n := range a.Nodes {
				rows = append(rows, addressRow{a.Address, n})
			}
		}
		if flags.Format == "name" {
			rows = slices.CompactFunc(rows, func(a, b addressRow) bool { return a.Address == b.Address })
		}
		return output.All(rows)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return cli.ShowList(env, cmd, &flags, addressPrinter(env), "list addresses", list)
	}
	return cli.WithList[addressRow](env, cmd, &flags)
}

func addressPrinter(env *console.Env) output.Printer[addressRow] {
	return output.Printer[addressRow]{
		Name: func(r addressRow) string { return r.Address },
		Key:  func(r addressRow) string { return r.Address + " " + r.Node },
		Columns: []output.Column[addressRow]{
			{Head: "ADDRESS", Key: "address", Cell: func(r addressRow) string { return r.Address }},
			{Head: "NODE", Key: "node", Cell: func(r addressRow) string { return r.Node }},
			{Head: "STATE", Key: "state", Cell: func(r addressRow) string { return string(r.State) }},
			{Head: "SINCE", Key: "since", Minor: 1, Age: true,
				Cell:  func(r addressRow) string { return output.Ago(env.Now(), output.TimeOrZero(r.Since)) },
				Value: func(r addressRow) string { return output.Timestamp(output.TimeOrZero(r.Since)) }},
			{Head: "INTERFACE", Key: "interface", Wide: true, Cell: func(r addressRow) string { return cmp.Or(r.Interface, "-") }},
			{Head: "MAC", Key: "mac", Wide: true, Cell: func(r addressRow) string { return cmp.Or(r.MAC, "-") }},
			{Head: "REASON", Key: "reason", Whole: true, Cell: func(r addressRow) string { return cmp.Or(r.Reason, "-") }},
		},
	}
}

func newAddressRemoveCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:               "rm ADDRESS...",
		Aliases:           []string{"remove"},
		Short:             "Remove floating addresses",
		Example:           "  orch address rm 192.168.1.50",
		Args:              cli.SomeNames,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			remove := func(ctx context.Context, name string) (addressRow, error) {
				a, err := c.RemoveAddress(ctx, name)
				if len(nodesIn(a, api.AddressUnknown)) > 0 {
					env.Report().Warnf("an unreachable node may keep using address %s until it reconnects", name)
				}
				return addressRow{Address: a.Address}, err
			}
			out := &output.Collector[addressRow]{Out: env.Stdout, Printer: addressPrinter(env), Options: output.Options{Format: "name"}}
			return console.ChangeAll(ctx, "remove", names, out, remove, output.One[addressRow])
		})
	}
	return cmd
}
