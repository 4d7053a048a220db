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

// This file separates a cluster that was restored from a backup from the former (backed-up) cluster, whose volumes and directories have the
// same names. It also adopts the former cluster's volumes at a user's request.

// isRestored reports whether this node's cluster was restored from a backup.
func (m *Manager) isRestored() bool {
	_, restored := m.state.Table.Get(record.OriginKey)
	return restored
}

// checkFormerCluster protects the data of a former cluster, from whose backup this cluster was restored. It returns an error if a former
// cluster still has running containers or a live agent on this node's engine, or if the check itself fails.
func (m *Manager) checkFormerCluster(ctx context.Context) error {
	driver := state.DriverWith[runtime.SharedDriver](m.state)
	originRecord, restored := m.state.Table.Get(record.OriginKey)
	if driver == nil || !restored {
		return nil
	}
	origin, err := record.DecodeOrigin(originRecord)
	if err != nil {
		return err
	}

	for _, cluster := range origin.Clusters {
		use, err := driver.UseBy(ctx, cluster)
		if err != nil {
			return fmt.Errorf("cannot determine whether the backed-up cluster still uses the container engine: %w", err)
		}

		liveAgents := slices.DeleteFunc(slices.Clone(use.DataDirs), func(dir string) bool { return !m.otherAgentRuns(dir) })
		if why := volumes.WhyFormerClusterRuns(cluster, liveAgents, use.Tasks); why != nil {
			return why.Err()
		}
	}
	return nil
}

// CheckJoin returns an error if this node must not join the cluster. That is the case if the cluster was restored from a backup and the
// backed-up cluster still runs on this host.
//
// Only the table shows whether the cluster was restored, so CheckJoin waits for the first sync. If ctx is done before that, it returns nil,
// and the node repeats the check before it becomes ready.
func (m *Manager) CheckJoin(ctx context.Context) error {
	for state.DriverWith[runtime.SharedDriver](m.state) != nil && !m.state.Table.EverSynced() && !m.isMember() {
		if !timing.Sleep(ctx, 10*time.Millisecond) {
			return nil
		}
	}

	// Existing members pass. That includes the node that ran the restore, so a restore can be rehearsed without a second host.
	if m.isMember() {
		return nil
	}
	return m.checkFormerCluster(ctx)
}

// MayJoin returns an error if this node is about to join a restored cluster while the backed-up cluster still runs on this host. Unlike
// [Manager.CheckJoin], it does not wait for the table to sync. It logs the first refusal.
func (m *Manager) MayJoin(ctx context.Context) error {
	if !m.isRestored() || m.isMember() {
		return nil
	}
	err := m.checkFormerCluster(ctx)
	if err != nil {
		m.warnOfFormer.Do(func() { m.log.WithError(err).Warn("this node cannot join yet") })
	}
	return err
}

// isMember reports whether this node's data directory already belongs to a cluster.
func (m *Manager) isMember() bool {
	_, member, _ := m.cfg.Dir.Secret()
	return member
}

// prepareForData fetches the images of a job before this node receives the job's volumes. It fails if this cluster was restored from a
// backup and the backed-up cluster still uses the engine.
func (m *Manager) prepareForData(ctx context.Context, job string) error {
	if err := m.mayTouchData(ctx); err != nil {
		return err
	}
	return m.state.AskLoop(ctx, func(loop state.Executor) error { return loop.PrepareJob(ctx, job) })
}

// adoptVolume adopts a volume on this node in place of a volume that the cluster is missing. The missing volume was either lost, or has
// been expected since the cluster was restored from a backup. If the volume does not exist here, it is created empty, unless a task would
// then start without its data.
func (m *Manager) adoptVolume(ctx context.Context, driver runtime.VolumeDriver, volume api.Volume, wasLost bool) error {
	if err := m.mayTouchData(ctx, volume); err != nil {
		return err
	}
	if err := m.NoteEngine(ctx, driver); err != nil {
		return err
	}

	// Check the contents before creating anything. A volume backed by a host directory is read afterward instead, because its data is
	// visible only once the engine has created the volume.
	contents, err := m.contentsOf(ctx, driver, volume)
	if err == nil && volume.Directory() == "" {
		err = state.Get(m.state, func(c *core.Core) error { return c.Volumes.MayAdoptAsReplacement(volume.Source, contents) })
	}
	if err != nil {
		return err
	}

	created, err := driver.MakeVolume(ctx, volume, time.Now().UnixMilli())
	if err == nil && volume.Directory() != "" {
		contents, err = m.contentsOf(ctx, driver, volume)
	}

	if err == nil && wasLost {
		_, err = m.state.WriteRecords(ctx, "volume "+volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			return c.Volumes.Replace(volume.Source, created, contents, now)
		})
		return err
	}

	// Take returns one record at a time, and nil when it is done. The order matters: a node that saw no record for the volume would start
	// the task with an empty one.
	for more := true; more && err == nil; {
		_, err = m.state.WriteRecords(ctx, "volume "+volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
			next, err := c.Volumes.AdoptAwaited(volume.Source, created, contents, now)
			more = next != nil
			if !more {
				return nil, err
			}
			return record.EncodeVolumes([]*record.Volume{next}, now)
		})
	}
	return err
}

// contentsOf reports what this node stores for a volume: no data, some data, or only a copy beside an empty volume. If the volume exists
// but the agent cannot see its files, it is assumed to have data.
func (m *Manager) contentsOf(ctx context.Context, driver runtime.VolumeDriver, v api.Volume) (volumes.Contents, error) {
	// Network storage is available from every node.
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
			// The volume is empty, but a complete copy may be stored beside it.
			snapshotTime, err := m.replicator.SnapshotTime(ctx, []string{v.Source})
			if snapshotTime.IsZero() {
				return volumes.NoData, err
			}
			return volumes.OnlyReplica, err
		}
	}

	missing, err := driver.LostVolumes(ctx, []string{v.Source})
	if len(missing) > 0 {
		return volumes.NoData, err
	}
	return volumes.SomeData, err
}
