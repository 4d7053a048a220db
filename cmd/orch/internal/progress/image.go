package progress

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// pushReports is the shortest time between two lines about the progress of an image transfer to one node.
const pushReports = 2 * time.Second

// PushImage has the node transfer an image to other nodes, and prints the progress of each. It returns [exit.Failed] as a status
// if a node did not get the image. The lines call the image what, such as "the image of web".
func (w *Waiter) PushImage(ctx context.Context, push api.ImagePush, what string) error {
	done := 0
	failed := 0
	unsuitable := 0
	told := map[api.NodeID]time.Time{}
	err := w.Service.PushImage(ctx, push, func(one api.ImageCopy) error {
		text := one.Progress
		switch {
		case one.Done:
			done++
			text = "has " + what
		case one.WrongPlatform:
			unsuitable++
			text = "does not get " + what + ": " + one.Error
		case one.Error != "":
			failed++
			text = "failed: " + one.Error
		case w.Now().Sub(told[one.Node]) < pushReports:
			return nil
		}
		told[one.Node] = w.Now()
		if !w.Quiet || one.Error != "" {
			w.Report().Notef("%s %s", one.NodeName, text)
		}
		return nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("cannot push %s: %w", push.Image, err)
	case failed > 0:
		w.Report().Notef("%d of %s did not receive image %s; push again to send only the missing data",
			failed, output.Count(done+failed, "node"), push.Image)
		return exit.Status(exit.Failed)
	case unsuitable > 0 && !push.Temporary: // a deploy builds only for the nodes that its services need
		w.Report().Notef("To run image %s on every node, build it for each platform: docker build --platform linux/amd64,linux/arm64",
			push.Image)
		return exit.Status(exit.Failed)
	case done == 0 && !push.Temporary:
		w.Report().Notef("no other node runs containers")
	}
	return nil
}
