package image

import (
	"context"
	"errors"
	"fmt"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Prepare pulls the image of spec if it is missing or for another platform, or if policy
// is "always". It fails for what the node does not allow, as Start does.
func (s *Store) Prepare(ctx context.Context, name, policy string, progress func(api.TaskState, string)) error {
	if policy != "always" {
		err := s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
			_, err := s.lookUp(ctx, conn, name)
			return err
		})
		var other *PlatformError
		switch isOther := errors.As(err, &other); {
		case isOther && policy == "never":
			return nil
		case isOther:
			return s.Replace(ctx, name, other, progress)
		case !cerrdefs.IsNotFound(err):
			return err
		case policy == "never":
			return PullNeverError(name)
		}
	}
	return s.Pull(ctx, name, progress)
}

func PullNeverError(image string) error {
	return fmt.Errorf("image %s is not on this node, and the job says never to pull it: orch image push hands it out, and orch deploy builds it again", image)
}
