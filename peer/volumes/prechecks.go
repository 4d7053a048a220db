package volumes

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// This file gathers the facts for the rules of package core/volumes that protect data.

// local returns what the table says about the name of a volume on this node.
func (m *Manager) local(name string) volumes.Local {
	l := volumes.Local{Name: name, Node: m.cfg.Name, Restored: m.isRestored()}
	m.state.Read(func(c *core.Core) {
		l.Record = c.Volumes.OwnRecord(name)
		l.TableLost = c.Table.Loss() != nil
	})
	return l
}

// mayTouchData applies [volumes.MayTouchData] to this node's engine, and to the data of the mounts.
func (m *Manager) mayTouchData(ctx context.Context, mounts ...api.Volume) error {
	use := volumes.Use{Former: m.checkFormer(ctx)}
	if use.Former == nil {
		use.Theirs, use.Unknown = m.whyTheirs(ctx, mounts)
	}
	return volumes.MayTouchData(m.cfg.Name, use)
}

// checkOthers applies [volumes.MayTouchData] only to the data of the mounts.
func (m *Manager) checkOthers(ctx context.Context, mounts ...api.Volume) error {
	why, err := m.whyTheirs(ctx, mounts)
	return volumes.MayTouchData(m.cfg.Name, volumes.Use{Theirs: why, Unknown: err})
}

// mayReplace applies [volumes.Local.MayReplace] to a volume that migrates to this node.
func (m *Manager) mayReplace(ctx context.Context, name string) error {
	local := m.local(name)
	if !local.MayBeFormer() {
		return nil
	}

	contents, err := m.contentsOf(ctx, state.DriverWith[runtime.VolumeDriver](m.state), api.NamedVolume(name, ""))
	if err != nil {
		return err
	}
	return local.MayReplace(contents)
}

// mayAdopt applies [volumes.Local.MayAdopt] to a volume that a user wants on this node.
func (m *Manager) mayAdopt(ctx context.Context, v api.Volume) error {
	var use volumes.Use
	use.Theirs, use.Unknown = m.whyTheirs(ctx, []api.Volume{v})
	if use.Theirs != nil {
		use.Former = m.checkFormer(ctx)
	}

	local := m.local(v.Source)
	var writer string
	if local.MayBeFound() {
		found, _ := m.find(ctx, v.Source, 0) // the next step fails too if the engine does not answer
		writer = found.Writer
	}

	return local.MayAdopt(use, writer)
}

// revive fills an empty volume from the replica stored beside it, if [volumes.Local.Revives] allows.
func (m *Manager) revive(ctx context.Context, name string) error {
	whole, damaged := m.local(name).Revives()
	if !m.canCopy || !whole {
		return nil
	}
	return m.replicator.Revive(ctx, name, replicate.PromoteOptions{Damaged: damaged})
}
