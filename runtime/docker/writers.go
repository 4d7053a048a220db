package docker

// This file finds containers that orch did not start, and that can write to a task's data.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.WriterDriver = (*Driver)(nil)

// swarmService is the label with which Swarm names the service of a container.
const swarmService = "com.docker.swarm.service.name"

// ForeignWriters implements [runtime.WriterDriver]. For the tasks of other clusters, see
// [Driver.OtherContainers].
func (d *Driver) ForeignWriters(ctx context.Context, mounts []api.Volume) (writers []runtime.ForeignWriter, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		all, err := conn.ContainerList(ctx, container.ListOptions{All: true})
		if err != nil {
			return err
		}
		foreign := slices.DeleteFunc(all, func(c container.Summary) bool { return !mayBeForeignWriter(c) })
		if len(foreign) == 0 {
			return nil
		}

		dirs, err := listVolumeDirs(ctx, conn)
		if err != nil {
			return err
		}

		for _, c := range foreign {
			data := dirs.sharedData(mounts, listedMounts(c))
			if data == "" {
				continue
			}

			writer, err := inspectWriter(ctx, conn, c, data)
			if err != nil {
				return err
			}
			if writer != nil {
				writers = append(writers, *writer)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	slices.SortFunc(writers, func(a, b runtime.ForeignWriter) int { return cmp.Compare(a.Name, b.Name) })
	return writers, nil
}

// mayBeForeignWriter reports whether somebody else has started the container, with a writable mount.
func mayBeForeignWriter(c container.Summary) bool {
	if c.Labels[labelCluster] != "" || c.Labels[labelHelper] != "" || c.Labels[labelNetworkCluster] != "" {
		return false
	}

	wasStarted := stateOf(c.State) == runtime.Running || c.State == container.StateExited
	return wasStarted && slices.ContainsFunc(c.Mounts, func(m container.MountPoint) bool { return m.RW })
}

// volumeDirs maps the names of local volumes to the host directories with their files.
type volumeDirs map[string]string

func listVolumeDirs(ctx context.Context, conn *engine.Conn) (volumeDirs, error) {
	list, err := conn.VolumeList(ctx, volume.ListOptions{Filters: filters.NewArgs(filters.Arg("driver", "local"))})
	if err != nil {
		return nil, err
	}

	dirs := volumeDirs{}
	for _, v := range list.Volumes {
		dirs[v.Name] = cmp.Or(runtime.VolumeFiles{Volume: volumeOf(*v)}.BoundDir(), v.Mountpoint)
	}
	return dirs, nil
}

// sharedData returns the source of the first of a task's mounts to which a container with the other
// mounts can write too, or "".
func (dirs volumeDirs) sharedData(mounts, others []api.Volume) string {
	other := dirs.jobWith(others...)
	for _, mount := range mounts {
		if dirs.jobWith(mount).BothWrite(other) != "" {
			return mount.Source
		}
	}
	return ""
}

// jobWith returns a job with the mounts and with the directories behind them. The same files can be
// reached through a volume, a bind mount or a symbolic link.
func (dirs volumeDirs) jobWith(mounts ...api.Volume) api.Job {
	job := api.Job{Volumes: slices.Clone(mounts)}
	for _, mount := range mounts {
		dir := mount.Source
		if mount.Named() {
			dir = cmp.Or(dirs[mount.Source], mount.Directory())
		}
		if dir != "" && !mount.ReadOnly {
			job.Volumes = append(job.Volumes, api.Volume{Type: "bind", Source: withoutLinks(dir)})
		}
	}
	return job
}

// inspectWriter describes a container that mounts a task's data. It returns nil if the container is
// gone or has stopped for good.
func inspectWriter(ctx context.Context, conn *engine.Conn, c container.Summary, data string) (*runtime.ForeignWriter, error) {
	in, err := conn.ContainerInspect(ctx, c.ID)
	if err != nil {
		return nil, unlessGone(err)
	}
	if in.ContainerJSONBase == nil || in.HostConfig == nil || in.State == nil || in.Config == nil {
		return nil, errors.New("incomplete description of container " + shownName(c))
	}

	stopped := stateOf(in.State.Status) != runtime.Running
	if stopped && !restartsWithEngine(in) {
		return nil, nil
	}

	// The container may have been created from an image ID, or from a tag that has moved since.
	image, err := conn.ImageInspect(ctx, in.Image)
	if unlessGone(err) != nil {
		return nil, err
	}

	return &runtime.ForeignWriter{
		Name:         strings.TrimPrefix(in.Name, "/"),
		Data:         data,
		Images:       slices.Concat([]string{in.Config.Image, in.Image}, image.RepoTags, image.RepoDigests),
		Mounts:       listedMounts(c),
		Stopped:      stopped,
		Restarts:     restartsWithEngine(in),
		AutoRemove:   in.HostConfig.AutoRemove || c.Labels[swarmService] != "",
		SwarmService: c.Labels[swarmService],
	}, nil
}
