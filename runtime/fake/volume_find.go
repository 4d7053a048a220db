package fake

import (
	"context"

	"github.com/exitae337/orchestergo/runtime"
)

// FindVolume implements [runtime.VolumeFinder].
func (d *Driver) FindVolume(ctx context.Context, name string) (runtime.ExistingVolume, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	volume, exists := d.volumes[name]
	if !exists {
		return runtime.ExistingVolume{}, runtime.ErrNoVolume
	}
	return runtime.ExistingVolume{Volume: volume}, ctx.Err()
}
