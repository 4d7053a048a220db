package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.Reaper = (*Driver)(nil)

// Siblings lists the containers on this engine whose labels name this cluster and another
// node, exited ones included, sorted by ID. Containers that only have a copy of such labels
// are left out.
func (d *Driver) Siblings(ctx context.Context) ([]runtime.Container, error) {
	list, err := d.list(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("cannot list the containers of other nodes on this host: %w", err)
	}
	return slices.DeleteFunc(list, func(c runtime.Container) bool {
		return d.owns(c.Labels) || c.Proof == runtime.Copied
	}), nil
}

// Reap kills and removes a container of another node. It reads the labels again, and fails
// if they are not those of c. With the last container goes the network of the node's tasks.
func (d *Driver) Reap(ctx context.Context, c runtime.Container) error {
	_, now, err := d.inspectAny(ctx, c.ID)
	switch {
	case errors.Is(err, runtime.ErrNotFound):
		return nil
	case err != nil:
	case !d.isSibling(now), now.Labels.Node != c.Labels.Node, nameOf(now.Labels) != nameOf(c.Labels):
		err = errors.New("the container does not belong to another node in this cluster")
	default:
		err = d.remove(ctx, c.ID, true)
	}
	if err != nil {
		return fmt.Errorf("cannot remove orphaned task %.80s: %w", c.Labels.Task(), err)
	}
	if err := d.removeNetwork(ctx, c.Labels.Node); err != nil { // as long as other tasks of the node use it
		d.cfg.Log.WithError(err).Debug("failed to remove the network of a dead node")
	}
	return nil
}

// isSibling reports whether c belongs to another node of this cluster.
func (d *Driver) isSibling(c runtime.Container) bool {
	return c.Labels.Cluster == d.cfg.Cluster && !d.owns(c.Labels) && c.Proof != runtime.Copied
}
