package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

const (
	restoreWait = 24 * time.Hour   // timeout of a restore, long enough for a large volume
	undoWait    = 30 * time.Second // timeout for removing the new volume after a failed restore
)

// addSnapshots fills in the restorable snapshots of the entries of a volume, by querying all nodes. A former copy has some too.
// Each node gets extraTime beyond the usual timeout. It returns the name of a live node that has not reported them, or "".
func (m *Manager) addSnapshots(ctx context.Context, name string, entries []api.VolumeCopy, extraTime time.Duration) (silent string) {
	wantsCopies := policy.Copies(m.state.View()).WantedCopies(name) > 0
	if !wantsCopies && !slices.ContainsFunc(entries, isCopy) {
		return ""
	}

	req := rpc.VolumesRequest{Volumes: []string{name}}
	reports := m.state.ListFromAll(ctx, rpc.ListSnapshots.Allow(extraTime), req, volumesIn)
	w := m.state.View()
	for i, entry := range entries {
		if report := findEntry(reports, name, entry.Node); report != nil {
			entries[i].Past = report.Past
		} else if node := w.Node(entry.Node); node != nil && node.Alive {
			silent = w.NameOf(entry.Node)
		}
	}
	return silent
}

// restoreVolume creates a new volume from a snapshot of another volume. The new volume is created on the node that has the snapshot.
func (m *Manager) restoreVolume(ctx context.Context, creation api.VolumeCreation) ([]api.VolumeCopy, error) {
	copies, err := m.Volume(ctx, creation.From)
	if err != nil {
		return nil, err
	}

	// A restore must never overwrite an existing volume.
	if err := m.checkNameUnused(ctx, creation.Name); err != nil {
		return nil, err
	}

	node, snapshotTime, err := m.findSnapshot(ctx, creation, copies)
	if err != nil {
		return nil, err
	}

	req := rpc.RestoreVolumeRequest{
		From:   []string{creation.From},
		Volume: &api.Volume{Source: creation.Name},
		At:     snapshotTime,
	}
	if _, err := rpc.RestoreVolume.Allow(restoreWait).Call(ctx, m.state.RPC, node, req); err != nil {
		m.undoRestore(ctx, creation.Name)
		return nil, err
	}

	created, err := m.Volume(ctx, creation.Name)
	for i := range created {
		created[i].Shows = &snapshotTime // tells the user which snapshot was restored
	}
	return created, err
}

// checkNameUnused returns an error if a volume with the given name exists, or if the lookup fails.
func (m *Manager) checkNameUnused(ctx context.Context, name string) error {
	_, err := m.Volume(ctx, name)
	if api.CodeOf(err) == api.VolumeNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	return api.Errorf(api.VolumeDiffers, "volume %s already exists: choose another name", name)
}

// findSnapshot is like chooseSnapshot, but first completes the listing.
func (m *Manager) findSnapshot(ctx context.Context, creation api.VolumeCreation, copies []api.VolumeCopy) (api.NodeID, time.Time, error) {
	// A listing does not wait for slow nodes, but one of them may have the best snapshot.
	unreported := func(entry api.VolumeCopy) bool { return len(entry.Past) == 0 }
	var silent string
	if slices.ContainsFunc(copies, unreported) {
		silent = m.addSnapshots(ctx, creation.From, copies, state.EngineWait)
	}

	node, snapshotTime, err := m.chooseSnapshot(creation, copies)
	if api.CodeOf(err) == api.VolumeNotFound && silent != "" {
		return "", time.Time{}, api.Errorf(api.NodeUnreachable, "node %s did not list its snapshots of %s", silent, creation.From).
			WithHint("try again; to check the node, run: orch status")
	}
	return node, snapshotTime, err
}

// chooseSnapshot selects the snapshot to restore from the copies of a volume, and returns its node and its time.
func (m *Manager) chooseSnapshot(creation api.VolumeCreation, copies []api.VolumeCopy) (api.NodeID, time.Time, error) {
	// If the user named a node, consider only the copy on that node.
	candidates := copies
	if creation.Node != "" {
		target, err := m.node(creation.Node)
		if err != nil {
			return "", time.Time{}, err
		}
		onOtherNode := func(entry api.VolumeCopy) bool { return entry.Node != target.ID }
		candidates = slices.DeleteFunc(copies, onOtherNode)
	}

	node, snapshotTime, oldest := status.SnapshotAt(candidates, creation.At)
	if node == "" {
		return "", time.Time{}, noSnapshotError(creation, candidates, oldest)
	}
	return node, snapshotTime, nil
}

// undoRestore removes the new volume after a failed restore, so that nobody mistakes partial data for the snapshot. It
// runs even if ctx is canceled, and only logs a failure.
func (m *Manager) undoRestore(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoWait)
	defer cancel()

	_, err := m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.WithdrawVolume(name, now)
	})
	if err != nil {
		m.log.WithError(err).WithField("volume", name).
			Warn("failed to remove an incompletely restored volume; remove it with orch volume rm")
	}
}

// noSnapshotError builds the error for a restore that found no snapshot at the requested time. The oldest argument is
// the time of the oldest available snapshot, or zero if the volume has no snapshots.
func noSnapshotError(creation api.VolumeCreation, copies []api.VolumeCopy, oldest time.Time) error {
	if !oldest.IsZero() {
		return api.Errorf(api.VolumeNotFound, "volume %s has no snapshots before %s", creation.From, oldest.UTC().Format(time.RFC3339)).
			WithHint("to list its snapshots, run: orch volume history %s", creation.From)
	}

	err := api.Errorf(api.VolumeNotFound, "volume %s has no copy to restore from", creation.From)
	for _, entry := range copies {
		if len(entry.Jobs) > 0 && !entry.Copy {
			return err.WithHint("to keep a copy with snapshots from now on, run: orch update %s --copies 1", reason.JobToUpdate(entry.Jobs))
		}
	}
	return err
}
