package peertest

import (
	"context"

	"github.com/exitae337/orchestergo/runtime"
)

// FindVolume implements [runtime.VolumeFinder].
func (e *VolumeEngine) FindVolume(ctx context.Context, name string) (runtime.ExistingVolume, error) {
	if err := e.answers(ctx, "FindVolume"); err != nil {
		return runtime.ExistingVolume{}, err
	}
	volume, exists := e.volume(name)
	if !exists {
		return runtime.ExistingVolume{}, runtime.ErrNoVolume
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	_, ofTask := e.taskVolumes[name]
	return runtime.ExistingVolume{Volume: volume, OfTask: ofTask}, nil
}
