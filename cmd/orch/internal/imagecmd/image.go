// Package imagecmd has orch image, which lists the images of the nodes, finds outdated ones, and copies them between nodes.
package imagecmd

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
		Short: "List images, find outdated ones, and hand them to other nodes",
	}
	return cli.Parent(cmd, newImageListCommand(env), newImageOutdatedCommand(env), newImagePushCommand(env))
}

func newImagePushCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "push IMAGE [NODE...]",
		Short: "Copy an image from the node that answers to the others",
		Long: `Copy an image from the Docker engine of the node that answers to all other nodes, or to
some. Then orch run IMAGE runs it anywhere, and no registry is needed. To make an image, run
docker build -t app:1 . on that node. From a computer that is not a node, use orch deploy
with a build section, or first run docker save app:1 | ssh NODE docker load.

After a new build, push the image again, and orch update JOB --image IMAGE replaces the
tasks that run the old one. For a job with --pull never, use orch restart JOB instead. A
node that was away gets the image from another one when it needs it.`,
		Example: `  orch image push app:1
  orch image push app:1 vps2 vps3
  orch run --name app app:1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return exit.Usagef("an image is missing: %s", cmd.UseLine())
			}
			return cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				return console.NewWaiter(env, c, 0).PushImage(ctx, api.ImagePush{Image: args[0], Nodes: args[1:]}, "the image")
			})
		},
	}
}
