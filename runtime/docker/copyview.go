package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// mountCopyViews mounts read-only views of the volume copies that a task reads, after spec.View has made them. An exited container
// that starts again has these mounts already, and finds new views in the same directories.
func (p *plan) mountCopyViews(ctx context.Context, spec runtime.Spec) error {
	if !slices.ContainsFunc(spec.Access.Volumes, api.Volume.OfCopy) {
		return nil
	}
	if spec.View == nil {
		return errors.New("this node cannot mount volume copies into tasks")
	}
	dirs, err := spec.View(ctx)
	if err != nil {
		return err
	}
	host := *p.host
	host.Mounts = slices.Clone(host.Mounts)
	for _, v := range spec.Access.Volumes {
		if !v.OfCopy() {
			continue
		}
		if dirs[v.Source] == "" {
			return fmt.Errorf("the copy of volume %s is not available for mounting", v.Source)
		}
		host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeBind, Source: dirs[v.Source], Target: v.Target, ReadOnly: true})
	}
	p.host = &host
	return nil
}
