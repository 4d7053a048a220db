package job

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewHistoryCommand returns the command orch history.
func NewHistoryCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	project := ""
	cmd := &cobra.Command{
		Use:   "history JOB",
		Short: "List the versions of a job, or the releases of a project",
		Long: `List the versions of a job, newest first: the current version, the previous one, and up to
16 more that the queried node has seen. The history survives node restarts. Removing a job
deletes its history from disk, but a new job with the same name still lists the old versions
until the node restarts.

BY shows the node that accepted the change, or TOKEN@NODE if the change was made with a
named token (see orch api-token).

If only the digest changed, the job runs a different image with the same name.

The state failed means that the version was rolled back automatically. Use -o wide for the
reason, and orch logs for the output of its tasks.

The state void means that the version was overwritten by a concurrent change, for example
from the other side of a network partition.

With -p and no JOB, list the last ten releases of a project. Every node stores them.
Use -o wide to see which services run each release, and which images are missing.`,
		Example: `  orch history web
  orch history web -o json
  orch history -p shop`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if project == "" {
				return showVersions(env, cmd, &l, cli.ResolveFirstService(env, cmd, args))
			}
			if err := cli.NoArguments(cmd, args); err != nil {
				return err
			}
			return showReleases(env, cmd, &l, project)
		},
	}
	projectFlag(env, cmd, &project, "list the releases of this `PROJECT`")
	l.RegisterList(cmd)
	return cmd
}

// showVersions is orch history JOB.
func showVersions(env *console.Env, cmd *cobra.Command, l *cli.ListFlags, args []string) error {
	if len(args) > 1 {
		return cli.NoArguments(cmd, args[1:])
	}
	if err := cli.JobNames(cmd, args); err != nil {
		return hintAtAllServices(env, cmd, err)
	}
	if err := cli.CheckList[api.Generation](l, env, cmd); err != nil {
		return err
	}

	releases := map[string]string{}
	return cli.ShowList(env, cmd, l, generationPrinter(env, releases), "show the history of "+args[0],
		func(ctx context.Context, c console.Client) (output.List[api.Generation], error) {
			noteReleases(ctx, c, args[0], releases)
			return console.ReadList[api.Generation](ctx, c, "/v1/jobs/"+args[0]+"/history", nil)
		})
}

// imageText returns the name of an image with the first 12 digits of its digest, which are enough to tell two images of that name
// apart.
func imageText(image, digest string) string {
	if digest == "" {
		return cmp.Or(image, "-")
	}
	const short = len("sha256:") + 12
	return image + "@" + digest[:min(short, len(digest))]
}

// writerText returns who wrote a generation of a job: the node that accepted the write and, before an @, the name of the API token
// if it has one, as in "ci@n1".
func writerText(g api.Generation) string {
	if g.Token != "" {
		return g.Token + "@" + cmp.Or(g.WriterName, "-")
	}
	return cmp.Or(g.WriterName, "-")
}

// generationPrinter prints the versions of a job, with what releases has for their ETags.
func generationPrinter(env *console.Env, releases map[string]string) output.Printer[api.Generation] {
	return output.Printer[api.Generation]{
		Name: func(g api.Generation) string { return g.ETag },
		Columns: []output.Column[api.Generation]{
			{Head: "VERSION", Key: "generation", Cell: func(g api.Generation) string { return strconv.FormatUint(g.Generation, 10) }},
			{Head: "ETAG", Key: "etag", Minor: 6, Cell: func(g api.Generation) string { return g.ETag }},
			{Head: "WRITTEN", Key: "time", Minor: 1, Age: true,
				Cell:  func(g api.Generation) string { return output.Ago(env.Now(), g.Time) },
				Value: func(g api.Generation) string { return output.Timestamp(g.Time) }},
			{Head: "BY", Key: "writer", Minor: 4, Cell: writerText,
				Value: func(g api.Generation) string { return string(g.Writer) }},
			{Head: "STATE", Key: "state", State: true, Cell: func(g api.Generation) string { return g.State }},
			{Head: "IMAGE", Key: "image", Minor: 2, Cell: func(g api.Generation) string { return imageText(g.Image, g.Digest) },
				Value: func(g api.Generation) string { return cmp.Or(g.Image, "-") }},
			{Head: "REPLICAS", Key: "replicas", Minor: 3, Cell: func(g api.Generation) string { return strconv.Itoa(g.Replicas) }},
			{Head: "CHANGED", Key: "changed", Cell: func(g api.Generation) string { return cmp.Or(strings.Join(g.Changed, " "), "-") }},
			{Head: "REASON", Key: "reason", Wide: true, Cell: func(g api.Generation) string { return g.Reason }},
			{Key: "digest", Cell: func(g api.Generation) string { return g.Digest }},
			{Key: "token", Cell: func(g api.Generation) string { return g.Token }},
			{Head: "RELEASE", Key: "release", Minor: 5, Cell: func(g api.Generation) string { return cmp.Or(releases[g.ETag], "-") }},
		},
	}
}
