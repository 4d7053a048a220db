package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.FilesDriver = (*Driver)(nil)

// VolumeFiles says where the engine has the data of a named volume.
func (d *Driver) VolumeFiles(ctx context.Context, name string) (out runtime.VolumeFiles, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		if err := sharesVolumes(ctx, conn); err != nil {
			return err
		}
		v, err := conn.VolumeInspect(ctx, name)
		if cerrdefs.IsNotFound(err) {
			return runtime.ErrNoVolume
		}
		if err != nil {
			return err
		}
		out.Volume, out.Dir = volumeOf(v), v.Mountpoint
		if dir, lacks := lacksDirectory(ctx, conn, v); lacks {
			return fmt.Errorf("%s: %w", dir, runtime.ErrNoDirectory)
		}
		if dir := out.BoundDir(); dir != "" {
			out.Dir, err = filepath.EvalSymlinks(dir)
			if err != nil {
				return err
			}
		} else if v.Driver != "local" || len(v.Options) > 0 || filepath.Base(v.Mountpoint) != "_data" {
			return runtime.HiddenError("volume " + name + " was created with a custom driver or options")
		}

		users, err := runningUsers(ctx, conn, name, out.BoundDir())
		out.UserIDs = map[string]string{}
		out.WriterIDs = map[string]string{}
		for _, c := range users {
			out.UserIDs[shownName(c)] = c.ID
			if writes(c, name, out.BoundDir()) || d.isOfOther(c) {
				out.WriterIDs[shownName(c)] = c.ID
				out.Writers = append(out.Writers, shownName(c))
			}
		}
		slices.Sort(out.Writers)
		return err
	})
	return out, err
}

// writes reports whether a container mounts the named volume writable. If the volume is bound to the host directory dir, writable bind
// mounts that overlap dir count too. Otherwise dir is "".
func writes(c container.Summary, name, dir string) bool {
	return slices.ContainsFunc(c.Mounts, func(m container.MountPoint) bool {
		overlaps := dir != "" && m.Type == mount.TypeBind && overlap(m.Source, dir)
		return m.RW && (m.Name == name || overlaps)
	})
}

// runningWriters lists the running containers for which writes is true.
func runningWriters(ctx context.Context, conn *engine.Conn, name, dir string) ([]container.Summary, error) {
	users, err := runningUsers(ctx, conn, name, dir)
	return slices.DeleteFunc(users, func(c container.Summary) bool { return !writes(c, name, dir) }), err
}

// runningUsers is like runningWriters, but adds the containers that only read the named volume.
func runningUsers(ctx context.Context, conn *engine.Conn, name, dir string) (out []container.Summary, err error) {
	using := filters.NewArgs(filters.Arg("volume", name))
	if dir != "" { // containers can mount that directory itself, too
		using = filters.NewArgs()
	}
	all, err := conn.ContainerList(ctx, container.ListOptions{All: true, Filters: using})
	if err != nil {
		return nil, err
	}

	for _, c := range all {
		mounts := slices.ContainsFunc(c.Mounts, func(m container.MountPoint) bool { return m.Name == name })
		if !mounts && !writes(c, name, dir) {
			continue
		}

		running, err := isRunning(ctx, conn, c)
		if err != nil {
			return nil, err
		}
		if running {
			out = append(out, c)
		}
	}
	return out, nil
}

// lacksDirectory returns the directory with the data of a volume, and reports whether it is known not to exist.
func lacksDirectory(ctx context.Context, conn *engine.Conn, v volume.Volume) (dir string, lacks bool) {
	dir = (runtime.VolumeFiles{Volume: volumeOf(v)}).BoundDir()
	if dir == "" && v.Driver == "local" && len(v.Options) == 0 {
		dir = v.Mountpoint
	}
	if dir == "" {
		return "", false
	}
	_, err := os.Stat(dir)
	return dir, errors.Is(err, fs.ErrNotExist) && sharesVolumes(ctx, conn) == nil
}

// overlap reports whether one of two directories is the other one, or below it.
func overlap(a, b string) bool {
	a = strings.TrimSuffix(a, "/") + "/"
	b = strings.TrimSuffix(b, "/") + "/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// sharesVolumes fails unless this agent can use the directories of the engine's volumes at the paths that the engine names. The engine
// can be on another machine, and the agent in a container. It finds out with a temporary volume, and remembers a success.
func sharesVolumes(ctx context.Context, conn *engine.Conn) error {
	switch {
	case conn.SharesVolumes.Load():
		return nil
	case os.Geteuid() != 0:
		return runtime.HiddenError("the node's agent is not running as root")
	case conn.Rootless:
		return runtime.HiddenError("the node's docker engine is rootless")
	case conn.RemapsUsers:
		return runtime.HiddenError("the node's docker engine remaps user IDs (userns-remap)")
	}
	probe, err := conn.VolumeCreate(ctx, volume.CreateOptions{Name: "orch-probe-" + strings.ToLower(rand.Text())})
	if err != nil && strings.Contains(err.Error(), engine.DiskFull) && seesOneVolume(ctx, conn) { // a full disk must not block migrations
		conn.SharesVolumes.Store(true)
		return nil
	}
	if err != nil {
		return err
	}
	_, missing := os.Stat(probe.Mountpoint)
	if err := conn.VolumeRemove(ctx, probe.Name, false); err != nil {
		return err
	}
	if errors.Is(missing, fs.ErrNotExist) || errors.Is(missing, fs.ErrPermission) {
		return runtime.HiddenError("the node's agent cannot access " + filepath.Join(conn.System.DockerRootDir, "volumes") +
			": the docker engine is on another host, or the agent runs in a container without this directory")
	}
	if missing != nil {
		return missing
	}
	conn.SharesVolumes.Store(true)
	return nil
}

// seesOneVolume reports whether this agent sees the directory of any existing volume of the engine. Another engine may have a volume of
// the same name, so the creation time has to match too. Docker takes that from the directory with the data or, in later releases, its
// parent.
func seesOneVolume(ctx context.Context, conn *engine.Conn) bool {
	all, err := conn.VolumeList(ctx, volume.ListOptions{Filters: filters.NewArgs(filters.Arg("driver", "local"))})
	return err == nil && slices.ContainsFunc(all.Volumes, func(v *volume.Volume) bool {
		created, err := time.Parse(time.RFC3339, v.CreatedAt)
		return err == nil && slices.ContainsFunc([]string{v.Mountpoint, filepath.Dir(v.Mountpoint)}, func(dir string) bool {
			var stat unix.Stat_t
			return unix.Stat(dir, &stat) == nil && time.Unix(stat.Ctim.Unix()).Truncate(time.Second).Equal(created)
		})
	})
}
