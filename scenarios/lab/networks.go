package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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

// lateFirstNetwork is how long the cleanup waits if it has found no network. A busy engine may still be creating one for a killed
// agent, and the cleanup has no removal from which to estimate how slow that engine is.
const lateFirstNetwork = 4 * time.Second

// sweepNetworks removes the networks of nodes below dir, with their gateways. The agents and tasks of these nodes have exited, but an
// engine still executes their last requests, so it repeats until nothing new has appeared for a while.
func sweepNetworks(ctx context.Context, engines []*client.Client, dir string) error {
	lastFound := time.Now()
	quiet := lateFirstNetwork
	var slowestRemoval time.Duration
	for {
		var failed error
		for _, engine := range engines {
			networks, err := networksIn(ctx, engine, dir)
			if err != nil {
				return err
			}
			if err := removeGateways(ctx, engine, dir); err != nil {
				return err
			}

			for _, n := range networks {
				began := time.Now()
				if err := engine.NetworkRemove(ctx, n.ID); err != nil && !cerrdefs.IsNotFound(err) {
					failed = fmt.Errorf("remove network %s: %w", n.Name, err) // a late gateway may have joined it
				}
				lastFound = time.Now()
				slowestRemoval = max(slowestRemoval, time.Since(began))
				quiet = max(lateContainers, slowestRemoval) // an engine that removes networks slowly also creates them slowly
			}
		}

		if failed == nil && time.Since(lastFound) >= quiet {
			return nil
		}
		if err := Pause(ctx, 10*pollEvery); err != nil {
			return errors.Join(failed, err)
		}
	}
}

// networksIn returns the Docker networks of nodes below dir.
func networksIn(ctx context.Context, engine *client.Client, dir string) ([]network.Summary, error) {
	all, err := engine.NetworkList(ctx, network.ListOptions{Filters: filters.NewArgs(filters.Arg("label", labelFolder))})
	if err != nil {
		return nil, fmt.Errorf("list networks: %w", err)
	}
	return slices.DeleteFunc(all, func(n network.Summary) bool { return !below(n.Labels[labelFolder], dir) }), nil
}

// removeGateways removes the gateway containers of nodes below dir, and their images.
func removeGateways(ctx context.Context, engine *client.Client, dir string) error {
	with := filters.NewArgs(filters.Arg("label", labelFolder))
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
	return nil
}
