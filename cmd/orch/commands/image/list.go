package image

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NewImagesCommand returns the command orch images, which is orch image ls.
func NewImagesCommand(env *console.Env) *cobra.Command {
	cmd := newImageListCommand(env)
	cmd.Use, cmd.Aliases, cmd.Hidden = "images [REPOSITORY[:TAG]]", nil, true
	return cmd
}

func newImageListCommand(env *console.Env) *cobra.Command {
	var l cli.ListFlags
	var all, digests bool
	cmd := &cobra.Command{
		Use:     "ls [REPOSITORY[:TAG]]",
		Aliases: []string{"list"},
		Short:   "List the images of the nodes, with the jobs that use them",
		Long: `List the Docker images on all nodes, newest first. This command is also available as
orch images. In REPOSITORY and TAG, * matches any text without a slash.

Nodes pull images by digest, so images often have no tag. Use -q to print only IDs. A warning
lists nodes that are unreachable.`,
		Example: `  orch image ls
  orch image ls nginx --digests
  orch image ls --filter node=vps2 -q`,
		Args: func(cmd *cobra.Command, args []string) error { return cli.NoArguments(cmd, args[min(1, len(args)):]) },
		RunE: func(cmd *cobra.Command, args []string) error {
			patterns := slices.Concat(args, l.Filters["reference"])
			get := func(ctx context.Context, c console.Client) (output.List[api.NodeImage], error) {
				list, err := c.ListImages(ctx)
				if err != nil {
					return output.List[api.NodeImage]{}, err
				}
				warnOfSilence(env, list.Missing)
				return output.All(slices.DeleteFunc(list.Images, func(i api.NodeImage) bool {
					isHidden := !all && len(patterns) == 0 && api.IsFilesImage(i.Repository+":"+i.Tag)
					return isHidden || !hasName(i, patterns) || !passesFilters(i, l.Filters)
				}))
			}
			return cli.ShowList(env, cmd, &l, imagePrinter(env, l.NoTrunc, digests), "list images", get)
		},
	}
	cmd.Flags().BoolVarP(&all, "all", "a", false, "include the images that orch deploy creates for mounted files")
	cmd.Flags().BoolVar(&digests, "digests", false, "show digests")
	return cli.WithList[api.NodeImage](env, cmd, &l, cli.FilterKey{Name: "node"}, cli.FilterKey{Name: "job"},
		cli.FilterKey{Name: "reference"}, cli.FilterKey{Name: "dangling", Values: []string{"true", "false"}})
}

func warnOfSilence(env *console.Env, nodes []api.SilentNode) {
	for _, n := range nodes {
		env.ReportOnce().Warnf("%s, so its images are not listed", n.Reason)
	}
}

// hasName reports whether one of patterns matches the repository of i, or that and its tag. Without patterns it reports true.
func hasName(i api.NodeImage, patterns []string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		if ref, err := reference.ParseNormalizedNamed(pattern); err == nil {
			pattern = reference.FamiliarString(ref)
		}
		isRepository, _ := path.Match(pattern, i.Repository) // a malformed pattern matches nothing
		isTag, _ := path.Match(pattern, i.Repository+":"+i.Tag)
		return isRepository || isTag
	})
}

func passesFilters(i api.NodeImage, filters map[string][]string) bool {
	anyMatches := func(key string, names []string) bool {
		return len(filters[key]) == 0 || slices.ContainsFunc(names, func(name string) bool { return cli.Matches(filters[key], name) })
	}
	dangling := strconv.FormatBool(i.Repository == "")
	return anyMatches("node", i.Nodes) && anyMatches("job", i.Jobs) && cli.Matches(filters["dangling"], dangling)
}

// shortHash returns a digest or an ID as docker prints it, or "-" for none.
func shortHash(hash string, whole bool) string {
	if !whole {
		hash = fmt.Sprintf("%.12s", strings.TrimPrefix(hash, "sha256:"))
	}
	return cmp.Or(hash, "-")
}

func imagePrinter(env *console.Env, whole, digests bool) output.Printer[api.NodeImage] {
	type image = api.NodeImage
	named := func(head string, of func(image) string) output.Column[image] {
		cell := func(i image) string { return cmp.Or(of(i), "<none>") }
		return output.Column[image]{Head: head, Key: strings.ToLower(head), Cell: cell, Value: of}
	}
	digest := named("DIGEST", func(i image) string { return i.Digest })
	digest.Wide, digest.Whole = !digests, true
	id := func(i image) string { return shortHash(i.ID, whole) }
	return output.Printer[image]{
		Name: id,
		Key:  func(i image) string { return i.Repository + ":" + i.Tag + "\x00" + i.ID },
		Columns: []output.Column[image]{
			named("REPOSITORY", func(i image) string { return i.Repository }),
			named("TAG", func(i image) string { return i.Tag }),
			digest,
			{Head: "IMAGE ID", Key: "id", Cell: id, Value: func(i image) string { return i.ID }},
			{Head: "CREATED", Key: "created", Minor: 2, Age: true, Cell: func(i image) string { return output.Ago(env.Now(), i.Created) },
				Value: func(i image) string { return output.Timestamp(i.Created) }},
			{Head: "SIZE", Key: "size", Minor: 1, Cell: func(i image) string { return i.Size.String() },
				Value: func(i image) string { return strconv.FormatInt(int64(i.Size), 10) }},
			{Head: "NODES", Key: "nodes", List: true, Cell: func(i image) string { return strings.Join(i.Nodes, ",") }},
			{Head: "JOBS", Key: "jobs", List: true, Cell: func(i image) string { return cmp.Or(strings.Join(i.Jobs, ","), "-") }},
		},
	}
}
