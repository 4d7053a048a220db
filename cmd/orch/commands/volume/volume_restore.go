package volume

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A snapshotTime is a row of orch volume history: an instant to which a volume can be restored.
type snapshotTime struct {
	At    time.Time `json:"at"`
	Nodes []string  `json:"nodes"` // names of the nodes whose replica has that snapshot
}

func newVolumeHistoryCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	cmd := &cobra.Command{
		Use:   "history VOLUME",
		Args:  cli.OneName,
		Short: "List the snapshots of a volume",
		Long: `List the snapshots that can be restored for a volume with copies (orch run --copies), newest
first.

Each copy keeps all snapshots from the last one to two hours, hourly snapshots for a day, and
daily snapshots for a week. Snapshots are deleted earlier if they use more space than the
volume's largest size that week (at least 1 GiB), or more than half of the free disk space. A
large loss of data raises that quota, and the snapshot taken before the loss is deleted last.`,
		Example: `  orch volume history pgdata`,
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return cli.ShowList(env, cmd, &l, snapshotPrinter(env), "show the history of "+names[0],
			func(ctx context.Context, c console.Client) (output.List[snapshotTime], error) {
				if api.IsDeletedVolumeName(names[0]) {
					return deletedHistory(ctx, env, c, names[0])
				}
				records, err := console.ReadList[api.VolumeCopy](ctx, c, "/v1/volumes/"+url.PathEscape(names[0]), nil)
				if err != nil {
					return output.List[snapshotTime]{}, err
				}
				past := snapshotTimes(records.Items)
				if len(past) == 0 && !l.Watch {
					env.Report().Notef("%s", whyNoSnapshots(names[0], records.Items))
				}
				return output.All(past)
			})
	}
	return cli.WithList[snapshotTime](env, cmd, &l)
}

// snapshotTimes merges the snapshot times of all records of a volume, newest first.
func snapshotTimes(records []output.Item[api.VolumeCopy]) (all []snapshotTime) {
	for _, c := range records {
		for _, at := range c.Value.Past {
			i, found := slices.BinarySearchFunc(all, at, func(m snapshotTime, at time.Time) int { return at.Compare(m.At) })
			if !found {
				all = slices.Insert(all, i, snapshotTime{At: at})
			}
			all[i].Nodes = append(all[i].Nodes, c.Value.NodeName)
		}
	}
	return all
}

// whyNoSnapshots returns a message that says why a volume with the given records has no snapshot to restore, and what to do.
func whyNoSnapshots(name string, all []output.Item[api.VolumeCopy]) string {
	why := name + " has no snapshots because it has no copies"
	switch {
	case slices.ContainsFunc(all, func(c output.Item[api.VolumeCopy]) bool { return c.Value.Copy || c.Value.Reason != "" }):
		return name + " has no copy that can be restored now; to check its copies, run: orch volume ls"
	case len(all) > 0 && len(all[0].Value.Jobs) > 0:
		return why + "; to keep a copy on another node, run: orch update " + reason.JobToUpdate(all[0].Value.Jobs) + " --copies 1"
	}
	return why
}

func snapshotPrinter(env *console.Env) output.Printer[snapshotTime] {
	return output.Printer[snapshotTime]{
		Name: func(m snapshotTime) string { return output.Timestamp(m.At) },
		Columns: []output.Column[snapshotTime]{
			{Head: "MOMENT", Key: "at", Cell: func(m snapshotTime) string { return m.At.In(env.Now().Location()).Format(time.RFC3339) },
				Value: func(m snapshotTime) string { return output.Timestamp(m.At) }},
			{Head: "AGE", Age: true, Cell: func(m snapshotTime) string { return output.Since(env.Now(), m.At) }},
			{Head: "NODES", Key: "nodes", Cell: func(m snapshotTime) string { return strings.Join(m.Nodes, ",") }},
		},
	}
}

func newVolumeRestoreCommand(env *console.Env) *cobra.Command {
	v, at := api.VolumeCreation{}, ""
	cmd := &cobra.Command{
		Use:   "restore VOLUME --as NAME",
		Args:  cli.OneName,
		Short: "Restore a snapshot or a deleted volume",
		Long: `Restore a snapshot of a volume with copies (orch run --copies). To bring back deleted data, give
its name from orch volume ls --deleted.

With a new NAME, the volume is created on the node that has the data, and the original is not
changed. Tasks that mount the new volume run on that node, until you move them with orch move.

With the volume's own name, its data is replaced, after a confirmation or with --yes. orch first
fetches the whole snapshot, so the disk needs space for both versions. Then it stops the volume's
tasks, replaces the data, starts them again, and updates the copies. The former data is listed by
orch volume ls --deleted.`,
		Example: `  orch volume restore pgdata --at 03:00 --as pgdata
  orch volume restore pgdata --at 03:00 --as pgdata-old
  orch volume restore pgdata@3f9a2c1b --as pgdata`,
	}
	cmd.Flags().StringVar(&v.Name, "as", "", "`NAME` of a new volume, or the volume's own name to replace its data")
	cmd.Flags().StringVar(&at, "at", "", "`TIME` to restore: 03:00, 2026-01-02T15:04, or 10m (ago) (default the newest snapshot)")
	cmd.Flags().StringVar(&v.Node, "node", "", "`NODE` whose copy to use (default the node with the newest matching snapshot)")
	cmd.Flags().BoolVarP(&v.Replace, "yes", "y", false, "replace the volume's data without asking")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		v.From = names[0]
		if v.Name == "" {
			volume, _, _ := strings.Cut(v.From, "@")
			return exit.Usagef("--as is required: use --as %s to replace the volume's data, or a new name such as --as %[1]s-old", volume)
		}

		when, err := parseSnapshotTime(env, at)
		if err != nil {
			return err
		}
		if !when.IsZero() {
			v.At = &when
		}
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error { return restoreVolume(ctx, env, c, v) })
	}
	return cmd
}

// parseSnapshotTime parses the value of --at. It returns the zero time for "".
func parseSnapshotTime(env *console.Env, at string) (time.Time, error) {
	if at == "" {
		return time.Time{}, nil
	}

	when, err := console.ParseTime("--at", at, env.Now())
	if err == nil && when.Nanosecond() == 0 {
		when = when.Add(time.Second - 1) // orch volume history prints whole seconds
	}
	return when, err
}

func restoreVolume(ctx context.Context, env *console.Env, c console.Client, v api.VolumeCreation) error {
	entries, err := c.CreateVolume(ctx, v)
	if api.CodeOf(err) == api.VolumeExists && env.IsTerminal(env.Stdin) {
		if err := confirmReplace(ctx, env, c, v.Name); err != nil {
			return err
		}
		v.Replace = true
		entries, err = c.CreateVolume(ctx, v)
	}
	if err != nil {
		return explainFill("restore", v.From, err)
	}

	restored := entries[0]
	if restored.Shows != nil {
		env.Report().Notef("Restored the snapshot taken at %s as volume %s on node %s",
			restored.Shows.In(env.Now().Location()).Format(time.RFC3339), v.Name, restored.NodeName)
	} else {
		env.Report().Notef("Restored %s as volume %s on node %s", v.From, v.Name, restored.NodeName)
	}
	if restored.Reason != "" && api.IsDeletedVolumeName(v.From) {
		env.Report().Warnf("volume %s: %s", v.Name, restored.Reason)
	}

	_, err = fmt.Fprintln(env.Stdout, v.Name)
	return err
}

// confirmReplace returns nil if the user agrees to replace the data of a volume.
func confirmReplace(ctx context.Context, env *console.Env, c console.Client, name string) error {
	entries, _ := c.Volume(ctx, name) // a volume that no task has used yet is not listed
	if len(entries) > 0 && len(entries[0].Jobs) > 0 {
		env.Report().Notef("The running tasks of these jobs will be restarted: %s", strings.Join(entries[0].Jobs, ", "))
	}
	env.Report().Notef("The present data will be listed by: orch volume ls --deleted")
	return console.Confirm(ctx, env, "Replace the data of volume "+name+"?")
}
