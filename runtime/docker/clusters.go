package docker

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.SharedDriver = (*Driver)(nil)

// UseBy says which containers and networks the cluster with that id has on the engine.
func (d *Driver) UseBy(ctx context.Context, cluster string) (use runtime.Use, err error) {
	with := func(label string) filters.Args { return filters.NewArgs(filters.Arg("label", label+"="+cluster)) }
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		running, err := conn.ContainerList(ctx, container.ListOptions{Filters: with(labelCluster)})
		if err != nil {
			return err
		}
		networks, err := conn.NetworkList(ctx, network.ListOptions{Filters: with(labelNetworkCluster)})
		use = runtime.Use{}
		for _, c := range running {
			use.Tasks = append(use.Tasks, c.Labels[labelTask])
		}
		for _, n := range networks {
			use.DataDirs = append(use.DataDirs, filepath.Dir(n.Labels[labelNetworkFolder]))
		}
		slices.Sort(use.Tasks)
		return err
	})
	return use, err
}
