package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

func newVolumeVerifyCommand(env *console.Env) *cobra.Command {
	f, node := &cli.FormatFlags{}, ""
	cmd := &cobra.Command{
		Use:   "verify VOLUME",
		Args:  cli.OneName,
		Short: "Verify the checksums of a volume's copies",
		Long: `Verify every copy of a volume (orch run --copies) against its checksums. Damaged files are
listed and fetched again from the primary. Tasks keep running. Nodes also verify copies
automatically: once a week in the background, and before a task moves to a copy.

Damage to older snapshots cannot be repaired, and is reported in the REASON column. To list the
remaining snapshots, run orch volume history.

The exit code is 6 if a copy could not be verified or remains damaged.`,
		Example: `  orch volume verify pgdata
  orch volume verify pgdata --node vps2 -o json`,
	}
	cmd.Flags().StringVar(&node, "node", "", "verify only the copy on this `NODE`")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			found, err := verifyVolume(ctx, env, c, names[0], node)
			if err != nil {
				return fmt.Errorf("cannot verify %.80q: %w", names[0], err)
			}
			list, err := output.All(found)
			if err == nil {
				err = verificationPrinter().Print(env.Stdout, f.Options, list)
			}
			if err == nil && slices.ContainsFunc(found, func(v api.Verification) bool {
				return v.State != api.CopyIntact && v.State != api.CopyRepaired
			}) {
				err = exit.Status(exit.Failed)
			}
			return err
		})
	}
	return cli.WithFormat[api.Verification](env, cmd, f, "table")
}

// verifyVolume has all nodes, or the given one if node is not "", verify their replicas of a volume, and shows their progress. It
// returns the final report of each node, sorted by node name.
func verifyVolume(ctx context.Context, env *console.Env, c console.Client, name, node string) ([]api.Verification, error) {
	shown := progress.NewVerifying(env.Stderr, console.CanRedraw(env, env.Stderr), env.Now)
	err := c.VerifyVolume(ctx, name, node, func(v api.Verification) error {
		shown.Show(v)
		return nil
	})
	found := shown.End()
	switch {
	case err == nil && (len(found) == 0 || slices.ContainsFunc(found, func(v api.Verification) bool { return !v.State.Final() })):
		err = errors.New("the connected node stopped before all copies were verified")
	}
	slices.SortFunc(found, func(a, b api.Verification) int { return strings.Compare(a.NodeName, b.NodeName) })
	return found, err
}

func verificationPrinter() output.Printer[api.Verification] {
	return output.Printer[api.Verification]{
		Name: func(v api.Verification) string { return v.NodeName },
		Columns: []output.Column[api.Verification]{
			{Head: "VOLUME", Key: "volume", Cell: func(v api.Verification) string { return v.Volume }},
			{Head: "NODE", Key: "node", Cell: func(v api.Verification) string { return v.NodeName }},
			{Head: "STATE", Key: "state", Cell: func(v api.Verification) string { return string(v.State) }},
			{Head: "READ", Key: "read", Cell: func(v api.Verification) string { return api.Bytes(v.Read).String() },
				Value: func(v api.Verification) string { return strconv.FormatInt(v.Read, 10) }},
			{Head: "DAMAGED", Key: "damaged", Cell: func(v api.Verification) string { return strconv.Itoa(v.Damaged) }},
			{Head: "REASON", Key: "reason", Whole: true, Cell: func(v api.Verification) string { return v.Reason }},
		},
	}
}
