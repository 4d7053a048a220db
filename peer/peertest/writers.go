package peertest

// This file lets a node find the containers of [VolumeEngine.RunForeign].

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// ForeignWriters implements [runtime.WriterDriver].
func (e *VolumeEngine) ForeignWriters(ctx context.Context, mounts []api.Volume) (writers []runtime.ForeignWriter, err error) {
	if err := e.answers(ctx, "ForeignWriters"); err != nil {
		return nil, err
	}

	task := api.Job{Volumes: mounts}
	for _, c := range e.Foreign() {
		if data := task.BothWrite(api.Job{Volumes: c.Mounts}); data != "" {
			writers = append(writers, runtime.ForeignWriter{Name: c.Name, Data: data, Images: []string{c.Image}, Mounts: c.Mounts})
		}
	}
	return writers, nil
}
