package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file keeps a cluster that was restored from a backup apart from the former cluster, whose volumes and directories have the same
// names, and takes these volumes over when a user says so.

// isRestored reports whether this node's cluster was restored from a backup.
func (m *Manager) isRestored() bool {
	_, restored := m.state.Table.Get(record.OriginKey)
	return restored
}

// checkFormer returns an error if a cluster from which this one was restored has running containers or a live agent on this node's
// engine, or if that cannot be found out.
func (m *Manager) checkFormer(ctx context.Context) error {
	d := state.DriverWith[runtime.SharedDriver](m.state)
	r, restored := m.state.Table.Get(record.OriginKey)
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
			return fmt.Errorf("cannot determine whether the backed-up cluster still uses the container engine: %w", err)
		}

		agents := slices.DeleteFunc(slices.Clone(use.DataDirs), func(dir string) bool { return !m.otherAgentRuns(dir) })
		if why := volumes.WhyFormerRuns(cluster, agents, use.Tasks); why != nil {
			return why.Err()
		}
	}
	return nil
}

// CheckJoin returns an error if this node is no member yet, and must not become one: the cluster was restored, and the former one still
// runs on this machine. It waits for the table, which says so. If ctx ends first it returns nil, and the node checks before it acts.
func (m *Manager) CheckJoin(ctx context.Context) error {
	for state.DriverWith[runtime.SharedDriver](m.state) != nil && !m.state.Table.EverSynced() && !m.isMember() {
		if !timing.Sleep(ctx, 10*time.Millisecond) {
			return nil
		}
	}

	if m.isMember() { // as the node of the restore is from the beginning, so that a rehearsal needs no second machine
		return nil
	}
	return m.checkFormer(ctx)
}

// MayJoin is like [Manager.CheckJoin], but does not wait for the table, and logs the first refusal.
func (m *Manager) MayJoin(ctx context.Context) error {
	if !m.isRestored() || m.isMember() {
		return nil
	}
	err := m.checkFormer(ctx)
	if err != nil {
		m.warnOfFormer.Do(func() { m.log.WithError(err).Warn("this node cannot join yet") })
	}
	return err
}

func (m *Manager) isMember() bool {
	_, member, _ := m.cfg.Dir.Secret()
	return member
}

// prepareForData prepares this node to receive the volumes of a job, if it may touch data.
func (m *Manager) prepareForData(ctx context.Context, job string) error {
	if err := m.mayTouchData(ctx); err != nil {
		return err
	}
	return m.state.AskLoop(ctx, func(loop state.Executor) error { return loop.PrepareJob(ctx, job) })
}

// takeVolume records that this node has the awaited or lost volume v. If v does not exist, it is created empty, unless a task would then
// start without its data.
func (m *Manager) takeVolume(ctx context.Context, d runtime.VolumeDriver, v api.Volume, lost bool) error {
	if err := m.mayTouchData(ctx, v); err != nil {
		return err
	}
	if err := m.NoteEngine(ctx, d); err != nil {
		return err
	}

	contents, err := m.contentsOf(ctx, d, v)
	if err == nil && v.Directory() == "" { // a directory's data is visible only after the engine has created the volume
		err = state.Get(m.state, func(c *core.Core) error { return c.Volumes.MayTake(v.Source, contents) })
	}
	if err != nil {
		return err
	}

	created, err := d.MakeVolume(ctx, v, time.Now().UnixMilli())
	if err == nil && v.Directory() != "" {
		contents, err = m.contentsOf(ctx, d, v)
	}

	if err == nil && lost {
		_, err = m.state.WriteRecords(ctx, "volume "+v.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.Replace(v.Source, created, contents, now)
		})
		return err
	}

	for more := true; more && err == nil; {
		_, err = m.state.WriteRecords(ctx, "volume "+v.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			next, err := c.Volumes.Take(v.Source, created, contents, now)
			more = next != nil
			if !more {
				return nil, err
			}
			return record.EncodeVolumes([]*record.Volume{next}, now)
		})
	}
	return err
}

// contentsOf says what this node has under the name of v. A volume whose files the agent cannot see counts as having data.
func (m *Manager) contentsOf(ctx context.Context, d runtime.VolumeDriver, v api.Volume) (volumes.Contents, error) {
	if v.Anywhere() {
		return volumes.SomeData, nil
	}

	if m.canCopy {
		empty, err := m.replicator.IsEmpty(ctx, v.Source)
		switch {
		case errors.Is(err, runtime.ErrNoVolume):
			return volumes.NoData, nil
		case errors.As(err, new(runtime.HiddenError)): // the files are not visible, so only the existence of the volume counts
		case err != nil || !empty: // when in doubt, assume that there is data
			return volumes.SomeData, err
		default:
			at, err := m.replicator.SnapshotTime(ctx, []string{v.Source})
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
