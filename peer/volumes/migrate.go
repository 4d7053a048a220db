package volumes

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/migrate"
)

// isRemoved reports whether this node is about to delete a volume.
func (m *Manager) isRemoved(name string) bool {
	return state.Get(m.state, func(c *core.Core) bool {
		return slices.ContainsFunc(c.Volumes.Undeleted(), func(d action.Discard) bool { return d.Volume.Name == name })
	})
}

// migrations are the volumes that one flow sends to another node, by name.
type migrations map[string]*migrate.Migration

func (s migrations) close() {
	for _, v := range s {
		v.Close()
	}
}

// migrateVolumes does one round of a migration: it sends volumes to another node or, after the first round, what has changed in them.
func (w *worker) migrateVolumes(ctx context.Context, e *effect.MigrateVolumes) error {
	to, err := w.state.RPC.PeerID(e.To)
	if err != nil {
		return err
	}
	if e.HasReplicas {
		return w.migrateReplicated(ctx, e, to)
	}

	report := w.progress()
	e.Incarnations, e.Existing = map[string]int64{}, nil
	for _, name := range slices.Sorted(maps.Keys(e.Volumes)) {
		migration := w.migrations[name]
		if migration == nil {
			v := migrate.Volume{Name: name, Incarnation: e.Volumes[name], Jobs: e.Jobs, Outdated: slices.Contains(e.Outdated, name)}
			v.Chosen = e.Chosen
			v.Unnamed = e.Unnamed[name]
			v.InUse = slices.Contains(e.InUse, name)

			migration, err = w.migrator.Begin(ctx, to, v)
			e.Unprepared = errors.As(err, new(migrate.UnpreparedError))
			if err != nil {
				return err
			}
			w.migrations[name] = migration
		}

		// The target has other data under this name, which must not be overwritten.
		if migration.Foreign {
			e.Existing = append(e.Existing, name)
			continue
		}

		e.Incarnations[name] = migration.Made
		if e.Last {
			err = migration.Finish(ctx)
		} else {
			err = migration.Precopy(ctx, func(detail string) { report(api.Running, detail) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// serveCheckVolumes fails unless this node can take part in a migration of named volumes. As the receiver, it lists those that it has
// already with other data. As the sender, it lists those that it has lost, and the mount points below the others.
func (m *Manager) serveCheckVolumes(ctx context.Context, req rpc.CheckVolumesRequest) (resp rpc.CheckVolumesResponse, err error) {
	if !m.canCopy {
		return resp, api.Errorf(api.NotMovable, "no driver on node %s supports named volumes", m.cfg.Name)
	}

	check := m.migrator.Check
	if req.Send {
		check = m.migrator.Lost
	}
	names, err := check(ctx, req.Volumes)
	if err != nil {
		return resp, api.Errorf(api.NotMovable, "node %s cannot copy volumes: %v", m.cfg.Name, err)
	}
	if req.Send {
		found := &effect.InspectVolumes{Volumes: req.Volumes}
		err = m.inspectVolumes(ctx, found)
		resp.Mounts = found.AllMounts()
		names = slices.Concat(names, slices.DeleteFunc(found.Lost, func(name string) bool { return slices.Contains(names, name) }))
	}

	for _, name := range names {
		resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name, Node: m.state.ID, NodeName: m.cfg.Name})
	}
	return resp, err
}
