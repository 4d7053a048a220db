package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func newImageCommand(env *Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "image",
		Aliases: []string{"images"},
		Short:   "Hand images to other nodes, without a registry",
	}
	return family(cmd, newImagePushCommand(env))
}

func newImagePushCommand(env *Env) *cobra.Command {
	return &cobra.Command{
		Use:   "push IMAGE [NODE...]",
		Short: "Hand an image of this machine to all nodes, or to some",
		Long: `Hand an image of this machine's Docker engine to all nodes, or to some. Then orch run IMAGE
runs it anywhere, and no registry is needed. To make an image: docker build -t app:1 .

After a new build, push the image again, and orch update JOB --image IMAGE replaces the
tasks that run the old one. A node that was away gets the image from another one when it
needs it.`,
		Example: `  orch image push app:1
  orch image push app:1 vps2 vps3
  orch run --name app app:1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return exit.Usagef("an image is missing: %s", cmd.UseLine())
			}
			return with(env, cmd, func(ctx context.Context, c client) error {
				return pushImage(ctx, env, c, api.ImagePush{Image: args[0], Nodes: args[1:]}, "the image")
			})
		},
	}
}

// pushReports is how often to print how far a node is.
const pushReports = 2 * time.Second

// pushImage prints how far each node is. What says for people what the image is.
func pushImage(ctx context.Context, env *Env, c client, push api.ImagePush, what string) error {
	done, failed, told := 0, 0, map[api.NodeID]time.Time{}
	err := c.PushImage(ctx, push, func(one api.ImageCopy) error {
		text := one.Progress
		switch {
		case one.Done:
			done++
			text = "has " + what
		case one.Error != "":
			failed++
			text = "failed: " + one.Error
		case env.Now().Sub(told[one.Node]) < pushReports:
			return nil
		}
		told[one.Node] = env.Now()
		_, err := fmt.Fprintf(env.Stderr, "%s %s\n", output.Clean(one.NodeName), output.Clean(text))
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("push %s: %w", push.Image, err)
	case failed > 0:
		fmt.Fprintf(env.Stderr, "%d of %s did not get %s: push it again, and only what is missing is sent\n", failed, output.Count(done+failed, "node"), push.Image)
		return exit.Status(exit.Failed)
	case done == 0 && !push.Temporary:
		fmt.Fprintf(env.Stderr, "there is no other node that runs containers\n")
	}
	return nil
}
