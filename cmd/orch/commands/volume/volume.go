package volume

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// NewVolumeCommand returns the command orch volume.
func NewVolumeCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "volume",
		Aliases: []string{"volumes"},
		Short:   "Manage named volumes",
		Long: `Manage named volumes. With orch run -v NAME:/path, a volume is created on the task's node, and
all tasks that mount it run on that node. With --copies, other nodes keep copies and snapshots
of the volume.

Data is deleted when you run orch volume rm or orch rm --volumes, or lower --copies, and can be
restored for 24 hours. Data that a move or a failover would overwrite is set aside as a separate
volume, and kept until you remove it.`,
	}
	return cli.Parent(cmd, newVolumeListCommand(env), newVolumeInspectCommand(env), newVolumeCreateCommand(env),
		newVolumeRemoveCommand(env), newVolumeHistoryCommand(env), newVolumeRestoreCommand(env), newVolumeVerifyCommand(env),
		newVolumeExportCommand(env), newVolumeImportCommand(env))
}

func newVolumeListCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var deleted bool
	cmd := &cobra.Command{
		Use:     "ls",
		Args:    cli.NoArguments,
		Aliases: []string{"list"},
		Short:   "List volumes, and the nodes that have them",
		Long: `List named volumes, their copies on other nodes (orch run --copies), and anonymous volumes. For
an anonymous volume, the REASON column shows its owner. The volume is kept until you remove it,
even after its job is removed or its task starts on another node.

The REASON column also shows each copy's age and problems, and why data was set aside. To
inspect data that was set aside, mount its volume in a job. Copies beyond the number in --copies
are kept until you remove them with orch volume rm --node, or lower --copies.

With --deleted, list the deleted volumes and copies that orch volume restore can bring back, and
the snapshots that were saved before a move.`,
		Example: `  orch volume ls
  orch volume ls -f node=vps2
  orch volume ls --deleted -f project=shop`,
	}
	cmd.Flags().BoolVar(&deleted, "deleted", false, "list the deleted volumes that can be restored")
	l.RegisterList(cmd, cli.FilterKey{Name: "node"}, cli.FilterKey{Name: "job"}, cli.FilterKey{Name: "project"})
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if deleted {
			return cli.CheckList[api.DeletedVolume](&l, env, cmd)
		}
		return cli.CheckList[api.VolumeCopy](&l, env, cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if deleted {
			return listDeleted(env, cmd, &l)
		}
		return cli.ShowList(env, cmd, &l, volumePrinter(env), "list volumes",
			func(ctx context.Context, c console.Client) (output.List[api.VolumeCopy], error) {
				return console.ReadList(ctx, c, "/v1/volumes", func(v api.VolumeCopy) bool { return keepVolume(v, l.Filters) })
			})
	}
	return cmd
}

func keepVolume(v api.VolumeCopy, filters map[string][]string) bool {
	return cli.Matches(filters["node"], v.NodeName) && cli.Matches(filters["project"], v.Project) &&
		(len(filters["job"]) == 0 || slices.ContainsFunc(v.Jobs, func(job string) bool { return cli.Matches(filters["job"], job) }))
}

func volumePrinter(env *console.Env) output.Printer[api.VolumeCopy] {
	return output.Printer[api.VolumeCopy]{
		Name: func(v api.VolumeCopy) string { return v.Name },
		Columns: []output.Column[api.VolumeCopy]{
			{Head: "VOLUME", Key: "name", Cell: func(v api.VolumeCopy) string { return v.Name }},
			{Head: "NODE", Key: "node", Cell: func(v api.VolumeCopy) string { return v.NodeName }},
			{Head: "JOBS", Key: "jobs", List: true, Minor: 1,
				Cell: func(v api.VolumeCopy) string { return cmp.Or(strings.Join(v.Jobs, ","), "-") }},
			{Head: "MADE", Key: "created_at", Minor: 2, Age: true,
				Cell:  func(v api.VolumeCopy) string { return output.Ago(env.Now(), v.CreatedAt) },
				Value: func(v api.VolumeCopy) string { return output.Timestamp(v.CreatedAt) }},
			{Key: "used", Cell: func(v api.VolumeCopy) string { return strconv.FormatBool(v.Used) }},
			{Head: "ENGINE", Key: "engine", Wide: true, Cell: func(v api.VolumeCopy) string { return v.Engine }},
			{Head: "REASON", Key: "reason", Whole: true, Cell: func(v api.VolumeCopy) string { return volumeText(v, env.Now()) },
				Value: func(v api.VolumeCopy) string { return v.Reason }},
		},
	}
}

// volumeText returns the REASON cell of orch volume ls: the record's reason, for a replica after "copy" and the age of its snapshot,
// as in "copy, 38s old".
func volumeText(v api.VolumeCopy, now time.Time) string {
	text := v.Reason
	if v.Copy {
		text = strings.TrimSuffix("copy: "+text, ": ")
	}
	if v.Shows != nil {
		text = strings.TrimSuffix(fmt.Sprintf("copy, %s old: %s", now.Sub(*v.Shows).Round(time.Second), v.Reason), ": ")
	}
	return text
}

func newVolumeInspectCommand(env *console.Env) *cobra.Command {
	f := &cli.FormatFlags{Allowed: []string{"json", "ndjson", "name"}}
	cmd := &cobra.Command{
		Use:     "inspect VOLUME...",
		Args:    cli.SomeNames,
		Short:   "Show detailed information on named volumes",
		Long:    "Print named volumes and their copies as a JSON array. Each volume's primary, which tasks use,\ncomes first.",
		Example: "  orch volume inspect pgdata --format '{{.NodeName}}'",
	}
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
			var found output.List[api.VolumeCopy]
			var errs console.ErrorList
			for _, name := range names {
				records, err := console.ReadList[api.VolumeCopy](ctx, c, "/v1/volumes/"+url.PathEscape(name), nil)
				if err != nil {
					errs = append(errs, fmt.Errorf("cannot inspect %.80q: %w", name, err))
				}
				found.Items = append(found.Items, records.Items...)
			}
			if err := volumePrinter(env).Print(env.Stdout, f.Options, found); err != nil {
				return err
			}
			return errs.OrNil()
		})
	}
	return cli.WithFormat[api.VolumeCopy](env, cmd, f, "json")
}

func newVolumeCreateCommand(env *console.Env) *cobra.Command {
	v := api.VolumeCreation{Options: map[string]string{}}
	var options []string
	cmd := &cobra.Command{
		Use:   "create VOLUME",
		Args:  cli.OneName,
		Short: "Create a named volume on a node",
		Long: `Create a named volume on a node, or adopt an existing Docker volume. Tasks that mount the volume
run on that node. Without this command, a volume is created where its first task runs.

If several nodes have data in a volume that orch has not used yet, its tasks wait until you choose
one with this command. To start with an empty volume, choose a node that does not have it.

After orch cluster restore, tasks wait until you run this command to adopt the volume on NODE.
If NODE has no data, an empty volume is created, but only if the jobs that mount it are stopped.

The same applies to a volume without copies whose node was removed or has lost the data. Restore
a backup into the new volume before you start its jobs, as in the second example.`,
		Example: `  orch volume create pgdata --node vps2
  orch stop pg && orch volume create pgdata --node vps2 &&
    orch run --name fetch --type batch --restart no --wait --timeout 0 -v \
    pgdata:/data fetch:1 &&
    orch rm fetch && orch restart pg`,
	}
	cmd.Flags().StringVar(&v.Node, "node", "", "`NODE` for the volume (default the connected node)")
	cmd.Flags().StringVarP(&v.Driver, "driver", "d", "", "volume `DRIVER` of Docker (default local)")
	cmd.Flags().StringArrayVarP(&options, "opt", "o", nil, "option for the driver, as `KEY=VALUE`")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		v.Name = names[0]
		for _, o := range options {
			key, value, _ := strings.Cut(o, "=")
			v.Options[key] = value
		}
		return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
			records, err := c.CreateVolume(ctx, v)
			if err != nil {
				return fmt.Errorf("cannot create volume %.80q: %w", v.Name, err)
			}
			for _, r := range records {
				if r.Reason != "" {
					env.Report().Notef("%s on %s: %s", v.Name, r.NodeName, r.Reason)
				}
			}
			_, err = fmt.Fprintln(env.Stdout, v.Name)
			return err
		})
	}
	return cmd
}

func newVolumeRemoveCommand(env *console.Env) *cobra.Command {
	f, scope := &cli.FormatFlags{}, jobops.VolumeScope{}
	cmd := &cobra.Command{
		Use:     "rm VOLUME...",
		Args:    cli.SomeNames,
		Aliases: []string{"remove"},
		Short:   "Remove named volumes with their data",
		Long: `Remove named volumes with their data, copies and snapshots. Jobs that use a volume must be
removed first. An unreachable node deletes its data when it reconnects. Volumes that were set
aside have their own names and are kept. A host directory that backs a volume is also kept.

The data can be restored for 24 hours, unless its disk runs low: see orch volume restore. With
--purge, it is deleted permanently. That needs the admin role, and also works for the names in
orch volume ls --deleted. On a terminal, you are asked before a live volume is purged if deleted
data of the same name also exists.

With --node, only the data on that node is removed. This also works while jobs use the volume,
if the node has a copy or other data that their tasks do not use. Writes that exist only on a
former primary are set aside as a separate volume. Nodes that share a Docker engine share its
volumes, so naming any of them removes the same data.`,
		Example: `  orch volume rm pgdata
  orch volume rm pgdata --node vps2
  orch volume rm --purge pgdata@3f9a2c1b`,
	}
	cmd.Flags().StringVar(&scope.Node, "node", "", "remove only the data on this `NODE`")
	cmd.Flags().BoolVar(&scope.Purge, "purge", false, "delete the data permanently, instead of keeping it for 24 hours")
	var dryRun, yes bool
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before a live volume is purged")
	cli.DryRunFlag(cmd, &dryRun)
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if dryRun {
			return cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
				return preview.RemoveVolumes(ctx, env.Report(), c, names, scope.Node, scope.Purge)
			})
		}
		if scope.Purge && !yes && console.CanAsk(env) {
			if err := confirmPurge(env, cmd, names, scope.Node); err != nil {
				return err
			}
		}

		out := &output.Collector[api.VolumeCopy]{Out: env.Stdout, Printer: volumePrinter(env), Options: f.Options}
		return jobops.RemoveVolumes(cmd.Context(), cli.NewSession(env, cmd), names, scope, out)
	}
	return cli.WithFormat[api.VolumeCopy](env, cmd, f, "name")
}
