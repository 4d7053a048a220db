package loop

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// fetchImages gets the images that a task needs which is about to start.
func (l *Loop) fetchImages(
	ctx context.Context, d runtime.Driver, job string, spec runtime.Spec, progress func(api.TaskState, string),
) error {
	if _, ok := d.(runtime.ImageDriver); !ok || l.images == nil {
		return nil
	}
	return l.images.Fetch(ctx, job, spec, progress)
}
