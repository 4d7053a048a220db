package lab

import (
	"context"
	"errors"
	"fmt"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"
)

// labelFolder is the Docker label on the network of a node and on its gateway container. Its value is a path in the node's data
// directory, which shows to which lab they belong.
const labelFolder = "orch.network.folder"

// sweepNetworks removes the networks of nodes below dir, with their gateways. The agents and tasks of these
// nodes have ended.
func sweepNetworks(ctx context.Context, engines []*client.Client, dir string) error {
	with := filters.NewArgs(filters.Arg("label", labelFolder))
	for _, engine := range engines {
		gateways, err := engine.ContainerList(ctx, container.ListOptions{All: true, Filters: with})
		if err != nil {
			return fmt.Errorf("list gateways: %w", err)
		}
		for _, g := range gateways {
			if !below(g.Labels[labelFolder], dir) {
				continue
			}
			if err := removeContainer(ctx, engine, g.ID); err != nil {
				return fmt.Errorf("remove a gateway: %w", err)
			}
			_, err := engine.ImageRemove(ctx, g.Image, image.RemoveOptions{})
			if err != nil && !cerrdefs.IsNotFound(err) && !cerrdefs.IsConflict(err) { // other nodes may use it
				return fmt.Errorf("remove the image of a gateway: %w", err)
			}
		}
		networks, err := engine.NetworkList(ctx, network.ListOptions{Filters: with})
		for _, n := range networks {
			if below(n.Labels[labelFolder], dir) {
				err = errors.Join(err, engine.NetworkRemove(ctx, n.ID))
			}
		}
		if err != nil {
			return fmt.Errorf("remove networks: %w", err)
		}
	}
	return nil
}
