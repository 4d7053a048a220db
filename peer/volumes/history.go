package volumes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/peer/volumes/trash"
)

// This file keeps the snapshots of a copy that is about to become the primary.

// keepSnapshotsInFailover implements [replicate.Config.KeepSnapshots].
func (m *Manager) keepSnapshotsInFailover(ctx context.Context, name string) error {
	const forFailover = true
	_, err := m.duplicateCopy(ctx, name, forFailover)
	return err
}

// duplicateCopy saves this node's copy of a volume in the trash, unless other copies have each of its snapshots. It reports whether a
// duplicate was needed.
func (m *Manager) duplicateCopy(ctx context.Context, name string, forFailover bool) (needed bool, _ error) {
	own, err := m.replicator.SettledSnapshots(ctx, name)
	if errors.Is(err, snapshot.ErrDamaged) {
		return false, nil
	}
	if err != nil || !needsDuplicate(own, nil, forFailover) {
		return false, err
	}

	w := m.state.View()
	var elsewhere []time.Time
	for _, other := range m.state.ListFromAll(ctx, rpc.ListSnapshots, rpc.VolumesRequest{Volumes: []string{name}}, volumesIn) {
		engine := w.Node(other.Node).Engine()
		if engine != w.Engine && w.Index.HasCopy(name, engine) {
			elsewhere = append(elsewhere, other.Past...)
		}
	}
	if !needsDuplicate(own, elsewhere, forFailover) {
		return false, nil
	}

	if err := m.prepareTrash(ctx); err != nil {
		return false, err
	}
	return true, m.replicator.SaveSnapshots(ctx, trash.Entry{
		Name:        trash.Name(name, string(m.state.ID), time.Now()),
		Volume:      name,
		Project:     w.Index.ProjectOfVolume(name),
		Kind:        api.DeletedKindSnapshots,
		ForFailover: forFailover,
	})
}

// needsDuplicate reports whether a promotion would delete a snapshot of own, which is sorted, that is not stored elsewhere. A copy that
// reaches as far back can still lack snapshots, such as those taken while its node was down.
func needsDuplicate(own, elsewhere []time.Time, forFailover bool) bool {
	// In a move, the old primary becomes a copy with the newest snapshot.
	if !forFailover && len(own) > 0 {
		own = own[:len(own)-1]
	}
	return slices.ContainsFunc(own, func(at time.Time) bool { return !slices.ContainsFunc(elsewhere, at.Equal) })
}
