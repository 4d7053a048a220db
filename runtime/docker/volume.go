package docker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/volume"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// labelEngine is the label of the volume runtime.EngineVolume whose value is the ID that orch has given the engine. Docker's own engine
// ID will not do, since cloned machines share it.
const labelEngine = "orch.engine"

// labelMade is the label of the named volumes that orch has made. Its value is runtime.Volume.Made, the volume's incarnation.
const labelMade = "orch.volume"

var _ runtime.EngineRenamer = (*Driver)(nil)

// EngineID returns the ID that orch has given the engine, which is stored in a label of the volume runtime.EngineVolume. If there is no
// such volume, EngineID creates it with the ID known, or with a random one if known is "".
func (d *Driver) EngineID(ctx context.Context, known string) (string, error) {
	var id string
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		v, err := conn.VolumeInspect(ctx, runtime.EngineVolume)
		if cerrdefs.IsNotFound(err) {
			labels := map[string]string{labelEngine: cmp.Or(known, rand.Text())}
			v, err = conn.VolumeCreate(ctx, volume.CreateOptions{Name: runtime.EngineVolume, Labels: labels})
		}
		id = v.Labels[labelEngine]
		if err == nil && id == "" {
			err = fmt.Errorf("volume %s has no label %s: remove the volume so that orch can recreate it", runtime.EngineVolume, labelEngine)
		}
		return err
	})
	return id, err
}

// RenameEngine gives the engine another ID. It creates runtime.EngineVolume anew, since the labels of a volume cannot change, and fails
// if another agent on the engine has created it in between.
func (d *Driver) RenameEngine(ctx context.Context, id string) error {
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		return unlessGone(conn.VolumeRemove(ctx, runtime.EngineVolume, false))
	})
	if err != nil {
		return err
	}
	got, err := d.EngineID(ctx, id)
	if err == nil && got != id {
		err = errors.New("another agent restored the docker engine's previous ID")
	}
	return err
}

// MakeVolume makes a named volume. If the engine has one of that name that orch has not made, it
// fails unless the owner of this node allows host mounts.
func (d *Driver) MakeVolume(ctx context.Context, v api.Volume, made int64) (out runtime.Volume, err error) {
	if lacks := api.Lacks(api.Access{Volumes: []api.Volume{v}}.Needs(), d.cfg.Allow); lacks != "" {
		return out, errors.New("this node " + lacks)
	}

	permitted := false
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		has, err := conn.VolumeInspect(ctx, v.Source)
		if cerrdefs.IsNotFound(err) {
			has, err = conn.VolumeCreate(ctx, volume.CreateOptions{
				Name: v.Source, Driver: v.Driver, DriverOpts: v.Options, Labels: map[string]string{labelMade: strconv.FormatInt(made, 10)},
			})
		}
		out = volumeOf(has)
		if v.Data != "" {
			out.Shared = v.Anywhere()
		}
		permitted = d.mayUse(has)
		if dir, lacks := lacksDirectory(ctx, conn, has); err == nil && lacks && permitted {
			err = makeVolumeDir(dir) // Docker does not make it
		}
		return err
	})
	if err == nil && !permitted {
		err = errors.New("a volume with this name exists on this node but was not created by orch: " +
			"to let tasks use it, add " + api.AllowHostMounts +
			" to the node's --allow or ORCH_ALLOW")
	}
	return out, err
}

// makeVolumeDir creates the directory of a volume. Missing parents are private, because those on the volume's last node may have been what
// protected its data. Docker mounts the directory as root, so tasks do not need them.
func makeVolumeDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// mayUse reports whether tasks may mount a volume. One that orch has not made can have data of
// other programs.
func (d *Driver) mayUse(v volume.Volume) bool {
	ofTask := v.Labels[labelPath] != "" && v.Labels[labelCluster] == d.cfg.Cluster
	return volumeOf(v).Made != 0 || ofTask || slices.Contains(d.cfg.Allow, api.AllowHostMounts)
}

func volumeOf(v volume.Volume) runtime.Volume {
	made, _ := strconv.ParseInt(v.Labels[labelMade], 10, 64) // 0 for what orch did not write
	return runtime.Volume{
		Made: made, Shared: api.Volume{Driver: v.Driver, Options: v.Options}.Anywhere(), Driver: v.Driver, Options: v.Options,
	}
}

// LostVolumes returns those of the names that the engine has no volume of, or one that tasks must
// not use, or one whose directory has gone.
func (d *Driver) LostVolumes(ctx context.Context, names []string) (lost []string, err error) {
	err = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		for _, name := range names {
			v, err := conn.VolumeInspect(ctx, name)
			if err != nil && !cerrdefs.IsNotFound(err) {
				return err
			}
			if _, lacks := lacksDirectory(ctx, conn, v); err != nil || lacks || !d.mayUse(v) {
				lost = append(lost, name)
			}
		}
		return nil
	})
	return lost, err
}

// RemoveVolume deletes a named volume with its data, if orch has made it and made is its incarnation. Exited containers of the cluster
// that still mount it are removed, with their logs.
func (d *Driver) RemoveVolume(ctx context.Context, name string, made int64) error {
	return d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) error {
		v, err := conn.VolumeInspect(ctx, name)
		if err == nil && volumeOf(v).Made == made && made != 0 {
			err = removeVolume(ctx, conn, d.cfg.Cluster, name)
		}
		return unlessGone(err)
	})
}

// removeVolume deletes a volume, and the containers of the cluster that have ended and still have it. It waits
// for those that somebody else is removing.
func removeVolume(ctx context.Context, conn *engine.Conn, cluster, name string) error {
	for {
		err := conn.VolumeRemove(ctx, name, false)
		if !cerrdefs.IsConflict(err) {
			return err
		}
		err = fmt.Errorf("%w: %w", runtime.ErrVolumeInUse, err)

		users, fault := conn.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("volume", name))})
		if fault != nil {
			return fault
		}
		for _, c := range users {
			if c.State == container.StateRemoving {
				continue
			}
			if c.State == container.StateCreated || c.Labels[labelCluster] != cluster {
				return err
			}

			running, fault := isRunning(ctx, conn, c)
			if fault != nil {
				return fault
			}
			if running {
				return err
			}

			fault = conn.ContainerRemove(ctx, c.ID, container.RemoveOptions{})
			if fault != nil && !cerrdefs.IsNotFound(fault) && !cerrdefs.IsConflict(fault) {
				return fault
			}
		}
		if !timing.Sleep(ctx, 50*time.Millisecond) {
			return err
		}
	}
}

// checkVolumes fails if the engine lacks a named volume of a task. Docker would make an empty one.
func (d *Driver) checkVolumes(ctx context.Context, a api.Access) error {
	var names []string
	for _, v := range a.Volumes {
		if v.Named() {
			names = append(names, v.Source)
		}
	}
	if len(names) == 0 {
		return nil
	}
	lost, err := d.LostVolumes(ctx, names)
	if err == nil && len(lost) > 0 {
		err = fmt.Errorf("volume %s no longer exists on this node", lost[0])
	}
	return err
}
