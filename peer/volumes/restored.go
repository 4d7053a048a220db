package volumes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/state"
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

// checkFormerCluster keeps a cluster that was restored from a backup away from the original cluster's data. It fails if
// the original still has running containers or an agent on this node's container engine, or if that cannot be determined.
func (m *Manager) checkFormerCluster(ctx context.Context) error {
	driver := m.state.DriverWith[runtime.SharedDriver]()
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

		var liveAgents []string
		for _, dir := range use.DataDirs {
			if m.otherAgentRuns(dir) {
				liveAgents = append(liveAgents, dir)
			}
		}

		if conflict := volumes.WhyFormerClusterRuns(cluster, liveAgents, use.Tasks); conflict != nil {
			return conflict.Err()
		}
	}
	return nil
}

// CheckJoin returns an error if this node must not join the cluster. That is the case if the cluster was restored from a
// backup and the backed-up cluster still runs on this host.
func (m *Manager) CheckJoin(ctx context.Context) error {
	// Only the cluster state shows whether the cluster was restored, so wait for the first sync.
	for m.needsFirstSync() {
		if !timing.Sleep(ctx, 10*time.Millisecond) {
			// The context is done. The node repeats the check before it becomes ready.
			return nil
		}
	}

	// Existing members pass, including the node that ran the restore. So a restore can be rehearsed on a single host.
	if m.isMember() {
		return nil
	}
	return m.checkFormerCluster(ctx)
}

// needsFirstSync reports whether this node is new, may share its engine with another cluster, and has no table yet.
func (m *Manager) needsFirstSync() bool {
	if m.state.DriverWith[runtime.SharedDriver]() == nil {
		return false
	}
	return !m.state.Table.EverSynced() && !m.isMember()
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
	if err := m.checkSafeToWrite(ctx); err != nil {
		return err
	}
	return m.state.AskLoop(ctx, func(loop state.Executor) error { return loop.PrepareJob(ctx, job) })
}

// adoptVolume makes a volume on this node the replacement for one that the cluster is missing. If wasLost is set, the
// original has disappeared. Otherwise the cluster was restored from a backup, and has not located the volume yet.
func (m *Manager) adoptVolume(ctx context.Context, driver runtime.VolumeDriver, volume api.Volume, wasLost bool) error {
	if err := m.checkSafeToWrite(ctx, volume); err != nil {
		return err
	}
	if err := m.NoteEngine(ctx, driver); err != nil {
		return err
	}

	local, contents, err := m.makeReplacement(ctx, driver, volume)
	if err != nil {
		return err
	}

	name := volume.Source
	if !wasLost {
		return m.recordRestoredVolume(ctx, name, local, contents)
	}
	_, err = m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.Replace(name, local, contents, now)
	})
	return err
}

// makeReplacement finds or creates the local volume that will replace a missing one. It also reports whether the volume
// has data.
func (m *Manager) makeReplacement(
	ctx context.Context, driver runtime.VolumeDriver, volume api.Volume,
) (runtime.Volume, volumes.Contents, error) {
	contents, err := m.contentsOf(ctx, driver, volume)
	if err != nil {
		return runtime.Volume{}, contents, err
	}
	if volume.Directory() != "" {
		return m.makeHostVolume(ctx, driver, volume)
	}

	// Check the contents before creating anything, so that no task starts without its data.
	err = m.state.Get(func(c *core.Core) error { return c.Volumes.CheckReplacement(volume.Source, contents) })
	if err != nil {
		return runtime.Volume{}, contents, err
	}

	local, err := driver.MakeVolume(ctx, volume, time.Now().UnixMilli())
	return local, contents, err
}

// makeHostVolume creates a volume that is backed by a host directory, and then reads what it contains. The data is
// visible only once the engine has created the volume.
func (m *Manager) makeHostVolume(
	ctx context.Context, driver runtime.VolumeDriver, volume api.Volume,
) (runtime.Volume, volumes.Contents, error) {
	local, err := driver.MakeVolume(ctx, volume, time.Now().UnixMilli())
	if err != nil {
		return runtime.Volume{}, volumes.NoData, err
	}

	contents, err := m.contentsOf(ctx, driver, volume)
	return local, contents, err
}

// recordRestoredVolume tells a cluster that was restored from a backup that the named volume is on this node. The records
// are written one at a time, in order. Otherwise a node could briefly see none, and start the task with an empty volume.
func (m *Manager) recordRestoredVolume(ctx context.Context, name string, local runtime.Volume, contents volumes.Contents) error {
	done := false
	buildNext := func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		next, err := c.Volumes.AdoptAwaited(name, local, contents, now)
		done = next == nil
		if done {
			return nil, err
		}
		return record.EncodeVolumes([]*record.Volume{next}, now)
	}

	for !done {
		if _, err := m.state.WriteRecords(ctx, "volume "+name, buildNext); err != nil {
			return err
		}
	}
	return nil
}

// contentsOf reports what this node stores for a volume: no data, some data, or only a copy beside an empty volume.
func (m *Manager) contentsOf(ctx context.Context, driver runtime.VolumeDriver, volume api.Volume) (volumes.Contents, error) {
	// Network storage is available from every node.
	if volume.Anywhere() {
		return volumes.SomeData, nil
	}
	if !m.canCopy {
		return guessContents(ctx, driver, volume.Source)
	}

	empty, err := m.replicator.IsEmpty(ctx, volume.Source)
	switch {
	case errors.Is(err, runtime.ErrNoVolume):
		return volumes.NoData, nil
	case isHidden(err):
		return guessContents(ctx, driver, volume.Source)
	case err != nil:
		// When in doubt, assume that there is data.
		return volumes.SomeData, err
	}
	if !empty {
		return volumes.SomeData, nil
	}

	// The volume is empty, but a complete copy may be stored beside it.
	snapshotTime, err := m.replicator.SnapshotTime(ctx, []string{volume.Source})
	if snapshotTime.IsZero() {
		return volumes.NoData, err
	}
	return volumes.OnlyCopy, err
}

// guessContents is for a volume whose files the agent cannot see. If the volume exists, it is assumed to have data.
func guessContents(ctx context.Context, driver runtime.VolumeDriver, name string) (volumes.Contents, error) {
	missing, err := driver.LostVolumes(ctx, []string{name})
	if len(missing) > 0 {
		return volumes.NoData, err
	}
	return volumes.SomeData, err
}
