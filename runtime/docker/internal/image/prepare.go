package image

import (
	"context"
	"errors"
	"fmt"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// Prepare pulls the image called name as the pull policy says: with "always" in any case, with "never" not at all, and otherwise if the
// engine lacks it or has it only for another platform. With "never" it fails if the engine lacks the image.
func (s *Store) Prepare(ctx context.Context, name, policy string, progress func(api.TaskState, string)) error {
	if policy != "always" {
		err := s.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
			_, err := s.lookUp(ctx, conn, name)
			return err
		})
		var other *PlatformError
		isOther := errors.As(err, &other)
		switch {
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

// PullNeverError returns the error for a missing image of a job whose pull policy is "never".
func PullNeverError(image string) error {
	return fmt.Errorf("image %s is not on this node, and the pull policy is never; upload the image with orch image push, "+
		"or rebuild it with orch deploy", image)
}
