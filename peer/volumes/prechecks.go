package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// This file gathers the facts for the rules of package core/volumes that protect data.

// localVolume gathers what the table knows about the named volume on this node, as input for the rules that protect data.
func (m *Manager) localVolume(name string) volumes.LocalVolume {
	facts := volumes.LocalVolume{Name: name, Node: m.cfg.Name, Restored: m.isRestored()}
	m.state.Read(func(c *core.Core) {
		facts.Record = c.Volumes.OwnRecord(name)
		facts.TableLost = c.Table.Loss() != nil
	})
	return facts
}

// checkSafeToWrite returns an error unless it is certain that no other cluster uses the mounts. If this cluster was
// restored from a backup, it also fails while the backed-up cluster still uses this node's engine. See
// [volumes.MayTouchData].
func (m *Manager) checkSafeToWrite(ctx context.Context, mounts ...api.Volume) error {
	for _, mount := range mounts {
		if err := m.state.CheckDisk(mount.Directory()); err != nil {
			return err
		}
	}

	use := volumes.ForeignUse{FormerCluster: m.checkFormerCluster(ctx)}
	if use.FormerCluster == nil {
		use.OtherCluster, use.LookupErr = m.findClusterConflict(ctx, mounts)
	}
	return volumes.MayTouchData(m.cfg.Name, use)
}

// checkOtherClusters returns an error unless it is certain that no other cluster uses the mounts. Unlike checkSafeToWrite,
// it does not check whether a backed-up cluster still uses the engine.
func (m *Manager) checkOtherClusters(ctx context.Context, mounts ...api.Volume) error {
	why, err := m.findClusterConflict(ctx, mounts)
	return volumes.MayTouchData(m.cfg.Name, volumes.ForeignUse{OtherCluster: why, LookupErr: err})
}

// checkReplaceable protects old data after the cluster was restored from a backup. It fails if moving the named volume to
// this node would overwrite data of the original cluster. See [volumes.LocalVolume.MayReplace].
func (m *Manager) checkReplaceable(ctx context.Context, name string) error {
	local := m.localVolume(name)
	if !local.MayHoldFormerData() {
		return nil
	}

	contents, err := m.contentsOf(ctx, m.state.DriverWith[runtime.VolumeDriver](), api.NamedVolume(name, ""))
	if err != nil {
		return err
	}
	return local.MayReplace(contents)
}

// checkAdoptable checks a volume that a user wants to create or adopt on this node. It returns an error if this cluster's
// tasks would become a second writer of the volume. See [volumes.LocalVolume.MayAdopt].
func (m *Manager) checkAdoptable(ctx context.Context, volume api.Volume) error {
	conflict, checkErr := m.findClusterConflict(ctx, []api.Volume{volume})
	use := volumes.ForeignUse{OtherCluster: conflict, LookupErr: checkErr}
	if conflict != nil {
		use.FormerCluster = m.checkFormerCluster(ctx)
	}

	local := m.localVolume(volume.Source)
	return local.MayAdopt(use, m.earlierWriter(ctx, local))
}

// earlierWriter returns the name of a container that may still write to a volume left by an earlier cluster, or "".
func (m *Manager) earlierWriter(ctx context.Context, local volumes.LocalVolume) string {
	if !local.MayHoldFoundData() {
		return ""
	}

	// An error is ignored: if the engine does not respond, adopting the volume fails too.
	const scanLimit = 0 // only the writer matters
	found, _ := m.findVolume(ctx, local.Name, scanLimit)
	if found == nil || found.Empty {
		return ""
	}
	return found.Writer
}

// fillFromCopy fills an empty primary volume from the copy stored beside it, if [volumes.LocalVolume.ShouldFillFromCopy] allows that.
// This recovers a node whose disk was rolled back to a time when it held only a copy.
func (m *Manager) fillFromCopy(ctx context.Context, name string) error {
	allowed, allowDamaged := m.localVolume(name).ShouldFillFromCopy()
	if !m.canCopy || !allowed {
		return nil
	}
	return m.replicator.Revive(ctx, name, replicate.PromoteOptions{AcceptDamage: allowDamaged})
}
