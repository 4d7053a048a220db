package docker

import (
	"context"
	"os"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/image"
)

var _ runtime.PlatformDriver = (*Driver)(nil)

// PublishedPlatforms returns the platforms for which a registry has the image.
func (d *Driver) PublishedPlatforms(ctx context.Context, name string) (runtime.Published, error) {
	return d.images.Published(ctx, name)
}

// Emulation returns the other architectures that the engine can run.
func (d *Driver) Emulation(ctx context.Context) runtime.Emulation {
	conn, err := d.engine.Connect(ctx)
	if err != nil {
		return runtime.Emulation{}
	}
	return image.ReadEmulation(os.DirFS("/proc"), conn.System.KernelVersion)
}
