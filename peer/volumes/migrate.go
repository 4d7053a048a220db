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

// migrations holds one flow's open transfers to another node, by volume name.
type migrations map[string]*migrate.Migration

func (s migrations) close() {
	for _, v := range s {
		v.Close()
	}
}

// migrateVolumes runs one round of moving volumes to another node. The first round sends all data, and later rounds send only the changes.
// The last round completes the transfer. The results are stored in the effect.
func (w *worker) migrateVolumes(ctx context.Context, e *effect.MigrateVolumes) error {
	target, err := w.state.RPC.PeerID(e.To)
	if err != nil {
		return err
	}
	if e.HasReplicas {
		return w.migrateReplicated(ctx, e, target)
	}

	report := w.progress()
	e.Incarnations, e.Existing = map[string]int64{}, nil
	for _, name := range slices.Sorted(maps.Keys(e.Volumes)) {
		// Open the transfer in the first round, and reuse it in later rounds.
		migration := w.migrations[name]
		if migration == nil {
			v := migrate.Volume{Name: name, Incarnation: e.Volumes[name], Jobs: e.Jobs, Outdated: slices.Contains(e.Outdated, name)}
			v.Chosen = e.Chosen
			v.Unnamed = e.Unnamed[name]
			v.InUse = slices.Contains(e.InUse, name)

			migration, err = w.migrator.Begin(ctx, target, v)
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

// serveCheckVolumes checks that this node can take part in a migration of the requested volumes, and fails otherwise.
//
// If this node is the receiver, the response lists the volumes that already exist here with other data. If it is the sender (req.Send), the
// response lists the volumes that it has lost, and the mount points inside the remaining volumes.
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
		inspection := &effect.InspectVolumes{Volumes: req.Volumes}
		err = m.inspectVolumes(ctx, inspection)
		resp.Mounts = inspection.AllMounts()

		// Add the lost volumes that only the inspection found.
		names = slices.Concat(names, slices.DeleteFunc(inspection.Lost, func(name string) bool { return slices.Contains(names, name) }))
	}

	for _, name := range names {
		resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name, Node: m.state.ID, NodeName: m.cfg.Name})
	}
	return resp, err
}
