package docker

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/api"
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

// isOfOther reports whether c is the container of a task of another cluster.
func (d *Driver) isOfOther(c container.Summary) bool {
	return c.Labels[labelCluster] != "" && c.Labels[labelCluster] != d.cfg.Cluster
}

// OtherContainers lists the containers of other clusters that have named volumes or bind mounts.
func (d *Driver) OtherContainers(ctx context.Context) (out []runtime.OtherContainer, err error) {
	var all []container.Summary
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		all, err = conn.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", labelCluster))})
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		if !d.isOfOther(c) {
			continue
		}
		other := runtime.OtherContainer{
			Name: shownName(c), Cluster: c.Labels[labelCluster], Running: c.State == container.StateRunning || c.State == container.StatePaused,
		}
		for _, m := range c.Mounts {
			if m.Type != mount.TypeVolume && m.Type != mount.TypeBind {
				continue
			}
			resolved, err := d.Resolve(ctx, api.Volume{Type: string(m.Type), Source: cmp.Or(m.Name, m.Source), ReadOnly: !m.RW})
			if err != nil {
				return nil, err
			}
			other.Mounts = append(other.Mounts, resolved)
		}
		if len(other.Mounts) > 0 {
			out = append(out, other)
		}
	}
	slices.SortFunc(out, func(a, b runtime.OtherContainer) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// OtherNodes lists the nodes of other clusters, once for each of their networks.
func (d *Driver) OtherNodes(ctx context.Context) (out []runtime.OtherNode, err error) {
	var all []network.Summary
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		all, err = conn.NetworkList(ctx, network.ListOptions{Filters: filters.NewArgs(filters.Arg("label", labelNetworkCluster))})
		return err
	})
	for _, n := range all {
		if cluster := n.Labels[labelNetworkCluster]; cluster != d.cfg.Cluster {
			out = append(out, runtime.OtherNode{Cluster: cluster, DataDir: filepath.Dir(n.Labels[labelNetworkFolder])})
		}
	}
	return out, err
}

// Resolve says to which data v leads. If the engine has a volume of that name, its options count and not those of v.
func (d *Driver) Resolve(ctx context.Context, v api.Volume) (runtime.Mount, error) {
	if !v.Named() {
		return runtime.Mount{Path: withoutLinks(v.Source), ReadOnly: v.ReadOnly}, nil
	}
	m := runtime.Mount{Volume: v.Source, Path: v.Directory(), ReadOnly: v.ReadOnly}
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		has, err := conn.VolumeInspect(ctx, v.Source)
		if err == nil {
			m.Exists = true
			m.Path = cmp.Or(runtime.VolumeFiles{Volume: volumeOf(has)}.BoundDir(), has.Mountpoint)
		}
		return unlessGone(err)
	})
	m.Path = withoutLinks(m.Path)
	return m, err
}

// withoutLinks returns the directory to which path leads. Other paths stay as they are, such as the link /etc/localtime, by whose name
// a mount is known to hold no data.
func withoutLinks(path string) string {
	if !filepath.IsAbs(path) {
		return path
	}
	dir, err := filepath.EvalSymlinks(path + "/")
	if err != nil {
		return path
	}
	return dir
}

// shownName returns the name of a container as docker ps shows it.
func shownName(c container.Summary) string {
	if len(c.Names) == 0 {
		return c.ID
	}
	return strings.TrimPrefix(c.Names[0], "/")
}
