package volume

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
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// listDeleted implements orch volume ls --deleted.
func listDeleted(env *console.Env, cmd *cobra.Command, l *cli.ListFlags) error {
	if len(l.Filters["job"]) > 0 {
		return exit.Usagef("--deleted cannot be combined with the filter job, because no job mounts a deleted volume")
	}
	return cli.ShowList(env, cmd, l, deletedPrinter(env), "list deleted volumes",
		func(ctx context.Context, c console.Client) (output.List[api.DeletedVolume], error) {
			all, err := preview.DeletedVolumes(ctx, env.Report(), c)
			if err != nil {
				return output.List[api.DeletedVolume]{}, err
			}
			return output.All(slices.DeleteFunc(all, func(v api.DeletedVolume) bool {
				return !cli.Matches(l.Filters["node"], v.NodeName) || !cli.Matches(l.Filters["project"], v.Project)
			}))
		})
}

func deletedPrinter(env *console.Env) output.Printer[api.DeletedVolume] {
	type row = api.DeletedVolume
	size := func(v row) string {
		if v.Size == 0 {
			return "-"
		}
		return v.Size.String()
	}
	return output.Printer[row]{
		Name: func(v row) string { return v.Name },
		Columns: []output.Column[row]{
			{Head: "NAME", Key: "name", Whole: true, Cell: func(v row) string { return v.Name }},
			{Key: "volume", Cell: func(v row) string { return v.Volume }},
			{Head: "NODE", Key: "node", Cell: func(v row) string { return v.NodeName }},
			{Head: "KIND", Key: "kind", Cell: func(v row) string { return v.Kind }},
			{Head: "SIZE", Key: "size", Cell: size, Value: func(v row) string { return strconv.FormatInt(int64(v.Size), 10) }},
			{Head: "DELETED", Key: "deleted_at", Age: true, Cell: func(v row) string { return output.Ago(env.Now(), v.DeletedAt) },
				Value: func(v row) string { return output.Timestamp(v.DeletedAt) }},
			{Head: "EXPIRES", Key: "expires_at", Age: true,
				Cell:  func(v row) string { return "in " + output.Since(v.ExpiresAt, env.Now()) },
				Value: func(v row) string { return output.Timestamp(v.ExpiresAt) }},
			{Head: "CREATED", Key: "created_at", Minor: 2, Age: true,
				Cell:  func(v row) string { return output.Ago(env.Now(), v.CreatedAt) },
				Value: func(v row) string { return output.Timestamp(v.CreatedAt) }},
			{Head: "PROJECT", Key: "project", Minor: 1, Cell: func(v row) string { return cmp.Or(v.Project, "-") },
				Value: func(v row) string { return v.Project }},
		},
	}
}

// deletedHistory lists the snapshots of a deleted volume, newest first.
func deletedHistory(ctx context.Context, env *console.Env, c console.Client, name string) (output.List[snapshotTime], error) {
	deleted, err := preview.FindDeleted(ctx, env.Report(), c, name)
	if err != nil {
		return output.List[snapshotTime]{}, err
	}

	var past []snapshotTime
	for _, at := range slices.Backward(deleted.Snapshots) {
		past = append(past, snapshotTime{At: at, Nodes: []string{deleted.NodeName}})
	}
	return output.All(past)
}

// confirmPurge asks before live volumes are purged if the user may have meant their deleted data.
func confirmPurge(env *console.Env, cmd *cobra.Command, names []string, node string) error {
	var doubtful []string
	err := cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) (err error) {
		doubtful, err = preview.DoubtfulPurges(ctx, env.Report(), c, names, node)
		return err
	})
	if err != nil || len(doubtful) == 0 {
		return err
	}

	question := fmt.Sprintf("Permanently delete the live data of %s, not the deleted data?", strings.Join(doubtful, ", "))
	return console.Confirm(cmd.Context(), env, question)
}
