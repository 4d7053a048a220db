package docker

import (
	"context"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.CatalogDriver = (*Driver)(nil)

// ListImages lists the images of the engine, as docker image ls does, with the jobs whose containers of this node run them.
func (d *Driver) ListImages(ctx context.Context) ([]runtime.ListedImage, error) {
	own := filters.NewArgs(filters.Arg("label", labelCluster+"="+d.cfg.Cluster), filters.Arg("label", labelNode+"="+string(d.cfg.Node)))
	var running []container.Summary
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		running, err = conn.ContainerList(ctx, container.ListOptions{Filters: own})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot list containers: %w", err)
	}
	images, err := d.images.List(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list images: %w", err)
	}
	for _, c := range running {
		job := c.Labels[labelJob]
		i := slices.IndexFunc(images, func(image runtime.ListedImage) bool { return image.ID == c.ImageID })
		if job != "" && i >= 0 && !slices.Contains(images[i].Jobs, job) {
			images[i].Jobs = append(images[i].Jobs, job)
		}
	}
	return images, nil
}

// TagDigest returns the digest that the registry has for the tag of an image.
func (d *Driver) TagDigest(ctx context.Context, name string) (string, error) {
	return d.images.TagDigest(ctx, name)
}
