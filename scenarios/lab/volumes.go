package lab

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/api"
)

// removeVolumes removes the volumes that [Config.VolumePrefix] describes. The lab's containers must be gone.
func (l *Lab) removeVolumes(ctx context.Context) error {
	engine := l.Engine()
	if l.cfg.VolumePrefix == "" || engine == nil {
		return nil
	}

	list, err := engine.VolumeList(ctx, volume.ListOptions{})
	if err != nil {
		return fmt.Errorf("list volumes: %w", err)
	}

	var errs []error
	for _, v := range list.Volumes {
		owner := api.NodeID(v.Labels[labelNode])
		ofTask := owner != "" && l.NodeByID(owner) != nil
		if ofTask || strings.HasPrefix(v.Name, l.cfg.VolumePrefix) {
			errs = append(errs, engine.VolumeRemove(ctx, v.Name, true))
		}
	}
	return errors.Join(errs...)
}
