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

		var liveAgents []string
		for _, dir := range use.DataDirs {
			if m.otherAgentRuns(dir) {
				liveAgents = append(liveAgents, dir)
			}
		}

		if why := volumes.WhyFormerClusterRuns(cluster, liveAgents, use.Tasks); why != nil {
			return why.Err()
		}
	}
	return nil
}

// CheckJoin returns an error if this node must not join the cluster. That is the case if the cluster was restored from a
// backup and the backed-up cluster still runs on this host.
func (m *Manager) CheckJoin(ctx context.Context) error {
	// Only the table shows whether the cluster was restored, so wait for the first sync.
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
	if state.DriverWith[runtime.SharedDriver](m.state) == nil {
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
	if err := m.mayTouchData(ctx); err != nil {
		return err
	}
	return m.state.AskLoop(ctx, func(loop state.Executor) error { return loop.PrepareJob(ctx, job) })
}

// adoptVolume adopts a volume on this node in place of a volume that the cluster is missing. The missing volume was
// either lost, or has been awaited since the cluster was restored from a backup.
func (m *Manager) adoptVolume(ctx context.Context, driver runtime.VolumeDriver, volume api.Volume, wasLost bool) error {
	if err := m.mayTouchData(ctx, volume); err != nil {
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
		return m.recordAwaited(ctx, name, local, contents)
	}
	_, err = m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.Replace(name, local, contents, now)
	})
	return err
}

// makeReplacement returns the local volume to adopt, and what it contains. It creates the volume if necessary.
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
	err = state.Get(m.state, func(c *core.Core) error { return c.Volumes.MayAdoptAsReplacement(volume.Source, contents) })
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

// recordAwaited records a local volume as the one that a restored cluster has been waiting for. It writes one record at
// a time, in order, because a node that saw no record for the volume would start the task with an empty one.
func (m *Manager) recordAwaited(ctx context.Context, name string, local runtime.Volume, contents volumes.Contents) error {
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
	return volumes.OnlyReplica, err
}

// guessContents is for a volume whose files the agent cannot see. If the volume exists, it is assumed to have data.
func guessContents(ctx context.Context, driver runtime.VolumeDriver, name string) (volumes.Contents, error) {
	missing, err := driver.LostVolumes(ctx, []string{name})
	if len(missing) > 0 {
		return volumes.NoData, err
	}
	return volumes.SomeData, err
}
