package loop

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// This file keeps a cluster that was restored from a backup apart from the former cluster, whose volumes and directories have the same
// names, and takes these volumes over when a user says so.

// isRestored reports whether this node's cluster was restored from a backup.
func (l *Loop) isRestored() bool {
	_, restored := l.state.Table.Get(record.OriginKey)
	return restored
}

// checkFormer returns an error if a cluster from which this one was restored has running containers or a live agent on this node's
// engine, or if that cannot be found out.
func (l *Loop) checkFormer(ctx context.Context) error {
	d := state.DriverWith[runtime.SharedDriver](l.state)
	r, restored := l.state.Table.Get(record.OriginKey)
	if d == nil || !restored {
		return nil
	}
	origin, err := record.DecodeOrigin(r)
	if err != nil {
		return err
	}
	for _, cluster := range origin.Clusters {
		use, err := d.UseBy(ctx, cluster)
		if err != nil {
			return fmt.Errorf("the engine does not say whether the cluster of the backup still uses it: %w", err)
		}
		for _, dir := range use.DataDirs {
			if l.otherAgentRuns(dir) {
				return reason.New(reason.FormerAgent, dir).Err()
			}
		}
		if len(use.Tasks) > 0 {
			return reason.New(reason.FormerRuns, reason.List(use.Tasks), cluster).Err()
		}
	}
	return nil
}

// CheckJoin returns an error if this node is no member yet, and must not become one: the cluster was restored, and the former one still
// runs on this machine. It waits for the table, which says so. If ctx ends first it returns nil, and the node checks before it acts.
func (l *Loop) CheckJoin(ctx context.Context) error {
	for state.DriverWith[runtime.SharedDriver](l.state) != nil && !l.state.Table.EverSynced() && !l.isMember() {
		if !pause(ctx, 10*time.Millisecond) {
			return nil
		}
	}
	if l.isMember() { // as the node of the restore is from the beginning, so that a rehearsal needs no second machine
		return nil
	}
	return l.checkFormer(ctx)
}

func (l *Loop) isMember() bool {
	_, member, _ := l.cfg.Dir.Secret()
	return member
}

// storeMembership makes the data directory belong to the cluster, unless [Loop.CheckJoin] would fail.
func (l *Loop) storeMembership(ctx context.Context) error {
	if l.isRestored() && !l.isMember() {
		if err := l.checkFormer(ctx); err != nil {
			l.warnOfFormer.Do(func() { l.log.WithError(err).Warn("this node does not join yet") })
			return err
		}
	}
	return l.state.StoreMembership()
}

// mayTouchData returns an error while the former cluster uses this node's engine: the volumes and directories are still its own. It
// also does if any other cluster uses the data of one of the mounts.
func (l *Loop) mayTouchData(ctx context.Context, mounts ...api.Volume) error {
	if err := l.checkFormer(ctx); err != nil {
		return reason.New(reason.FormerHasData, l.cfg.Name, err).Err()
	}
	return l.checkOthers(ctx, mounts...)
}

// mayMount returns an error if a task with these mounts writes data, and the former cluster uses this node's engine.
func (l *Loop) mayMount(ctx context.Context, mounts []api.Volume) error {
	if !(api.Job{Volumes: mounts}).Writes() {
		return nil
	}
	return l.mayTouchData(ctx)
}

// prepareForData prepares this node to receive the volumes of a job, if it may touch data.
func (l *Loop) prepareForData(ctx context.Context, job string) error {
	if err := l.mayTouchData(ctx); err != nil {
		return err
	}
	return l.prepareJob(ctx, job)
}

// mayReplace returns an error if a migration would replace a volume or a replica that the former cluster has left on this node.
func (l *Loop) mayReplace(ctx context.Context, name string) error {
	own := state.Get(l.state, func(c *core.Core) *record.Volume { return c.Volumes().OwnRecord(name) })
	if !l.isRestored() || own != nil && !own.Removed {
		return nil
	}
	has, err := l.contentsOf(ctx, state.DriverWith[runtime.VolumeDriver](l.state), api.NamedVolume(name, ""))
	if err == nil && has != volumes.NoData {
		err = reason.New(reason.FormerInTheWay, name).Err()
	}
	return err
}

// takeVolume records that this node has the volume v, which is awaited or lost. It makes an empty one if there is none and no task would
// start with that.
func (l *Loop) takeVolume(ctx context.Context, d runtime.VolumeDriver, v api.Volume, lost bool) error {
	if err := l.mayTouchData(ctx, v); err != nil {
		return err
	}
	if err := l.noteEngine(ctx, d); err != nil {
		return err
	}
	has, err := l.contentsOf(ctx, d, v)
	if err == nil && v.Directory() == "" { // else the directory may have data, which show once the engine has the volume
		err = state.Get(l.state, func(c *core.Core) error { return c.Volumes().MayTake(v.Source, has) })
	}
	if err != nil {
		return err
	}
	got, err := d.MakeVolume(ctx, v, time.Now().UnixMilli())
	if err == nil && v.Directory() != "" {
		has, err = l.contentsOf(ctx, d, v)
	}
	if err == nil && lost {
		_, err = l.state.WriteRecords(ctx, "volume "+v.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes().Replace(v.Source, got, has, now)
		})
		return err
	}
	for more := true; more && err == nil; {
		_, err = l.state.WriteRecords(ctx, "volume "+v.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			next, err := c.Volumes().Take(v.Source, got, has, now)
			if more = next != nil; !more {
				return nil, err
			}
			return record.EncodeVolumes([]*record.Volume{next}, now)
		})
	}
	return err
}

// contentsOf says what this node has under the name of v. A volume whose files the agent cannot see counts as having data.
func (l *Loop) contentsOf(ctx context.Context, d runtime.VolumeDriver, v api.Volume) (volumes.Contents, error) {
	if v.Anywhere() {
		return volumes.SomeData, nil
	}
	if l.replicator != nil {
		switch empty, err := l.replicator.IsEmpty(ctx, v.Source); {
		case errors.Is(err, runtime.ErrNoVolume):
			return volumes.NoData, nil
		case errors.As(err, new(runtime.HiddenError)):
		case err != nil || !empty:
			return volumes.SomeData, err
		default:
			at, err := l.replicator.SnapshotTime(ctx, []string{v.Source})
			if at.IsZero() {
				return volumes.NoData, err
			}
			return volumes.OnlyReplica, err
		}
	}
	lost, err := d.LostVolumes(ctx, []string{v.Source})
	if len(lost) > 0 {
		return volumes.NoData, err
	}
	return volumes.SomeData, err
}
