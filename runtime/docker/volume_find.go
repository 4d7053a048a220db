package docker

import (
	"context"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.VolumeFinder = (*Driver)(nil)

// FindVolume implements [runtime.VolumeFinder].
func (d *Driver) FindVolume(ctx context.Context, name string) (found runtime.ExistingVolume, err error) {
	const noTimeout = 0 // a search waits longer than an ordinary call
	err = d.engine.Do(ctx, noTimeout, func(ctx context.Context, conn *engine.Conn) error {
		v, err := conn.VolumeInspect(ctx, name)
		if cerrdefs.IsNotFound(err) {
			return runtime.ErrNoVolume
		}

		found.Volume = volumeOf(v)
		found.OfTask = v.Labels[labelPath] != "" && v.Labels[labelCluster] == d.cfg.Cluster
		return err
	})
	return found, err
}
