package docker

import (
	"context"
	"errors"
	"fmt"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// Prepare pulls the image of spec if it is missing or for another platform, or if spec.Pull
// is "always". It fails for what the node does not allow, as Start does.
func (d *Driver) Prepare(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if err := d.permit(spec.Access); err != nil {
		return err
	}
	if spec.Image == "" {
		return errors.New("driver docker needs an image")
	}
	if spec.Pull != "always" {
		err := d.engine.do(ctx, callTime, func(ctx context.Context, l *connection) error {
			_, err := d.here(ctx, l, spec.Image)
			return err
		})
		var other *platformError
		switch isOther := errors.As(err, &other); {
		case isOther && spec.Pull == "never":
			return nil
		case isOther:
			return d.replace(ctx, spec.Image, other, progress)
		case !cerrdefs.IsNotFound(err):
			return err
		case spec.Pull == "never":
			return errPullNever(spec.Image)
		}
	}
	return d.pull(ctx, spec.Image, progress)
}

func errPullNever(image string) error {
	return fmt.Errorf("image %s is not on this node, and the job says never to pull it: orch image push hands it out, and orch deploy builds it again", image)
}
