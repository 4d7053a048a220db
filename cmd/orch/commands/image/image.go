// Package image has orch image, which lists the images of the nodes, finds outdated ones, and copies them between nodes.
package image

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// NewImageCommand returns the command orch image.
func NewImageCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "image",
		Short: "List images, check for updates, and copy images between nodes",
	}
	return cli.Parent(cmd, newImageListCommand(env), newImageOutdatedCommand(env), newImagePushCommand(env))
}

func newImagePushCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "push IMAGE [NODE...]",
		Short: "Copy an image from the connected node to other nodes",
		Long: `Copy an image from the Docker engine of the connected node to the given nodes, or to all other
nodes. You can then run the image on any node without a registry.

To build the image, run docker build -t app:1 . on the connected node. From a host that is not a
node, use orch deploy with a build section, or first run:

  docker save app:1 | ssh NODE docker load

After a new build, push the image again and replace the running tasks with orch update JOB
--image IMAGE. For a job with --pull never, use orch restart JOB instead. A node that was
unreachable fetches the image from another node when needed.`,
		Example: `  orch image push app:1
  orch image push app:1 vps2 vps3
  orch run --name app app:1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return exit.Usagef("missing image; usage: %s", cmd.UseLine())
			}
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				return console.NewWaiter(env, c, 0).PushImage(ctx, api.ImagePush{Image: args[0], Nodes: args[1:]}, "the image")
			})
		},
	}
}
