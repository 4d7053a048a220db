package loop

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volume/aside"
	"github.com/exitae337/orchestergo/peer/volume/migrate"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// openVolumes begins to accept migrations and replicas of named volumes from other nodes, if a driver shows the files of volumes.
func (l *Loop) openVolumes() {
	driver := state.DriverWith[runtime.FilesDriver](l.state)
	if driver == nil {
		return
	}
	d := paths.Recovering{FilesDriver: driver}
	turns, keeper := &paths.Locks{}, &aside.Saver{Engine: d, Name: l.divergedName, Record: l.recordDiverged, Notify: l.announce}
	l.replicator = replicate.Open(replicate.Config{
		Engine: d, Freezer: state.DriverWith[runtime.Freezer](l.state), Links: l.tunnels, Prepare: l.prepareForData,
		Accepts: l.acceptsReplica, Locks: turns, Log: l.log,
		Aside: keeper, Known: l.volumeFacts, Notify: l.announce, Fault: l.noteFault,
		Now: l.cfg.Now, Dir: filepath.Join(l.cfg.Dir.Path, "copies"),
	})
	l.migrator = migrate.Open(migrate.Config{
		Dir: filepath.Join(l.cfg.Dir.Path, "carried"), Engine: d, Links: l.tunnels,
		Prepare: l.prepareForData, Removed: l.isRemoved, Locks: turns, MayReplace: l.mayReplace,
		Aside: keeper, Log: l.log,
		Vacate: l.replicator.Vacate, Left: func(name string) time.Time { return l.volumeFacts(name).Left },
	})
}

// prepareJob fetches the images of a job whose volumes come to this node, so that its tasks will start at once.
func (l *Loop) prepareJob(ctx context.Context, job string) error {
	err := errors.New("it is about to stop") // unless the flow gets to its end
	var run func(context.Context)
	var cancel func()
	l.update(func(c *core.Core) {
		if f := c.PrepareJob(job, func(result error) { err = result }); f != nil {
			run = l.startFlow(f)
			cancel = f.Cancel
		}
	})
	if run == nil {
		return errors.New("it does not know the job " + job + ", or cannot run it")
	}
	defer context.AfterFunc(ctx, cancel)()
	run(ctx)
	return err
}

// isRemoved reports whether this node is about to delete a volume.
func (l *Loop) isRemoved(name string) bool {
	return state.Get(l.state, func(c *core.Core) bool {
		return slices.ContainsFunc(c.Volumes().Undeleted(), func(d action.Discard) bool { return d.Volume.Name == name })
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
	if w.migrator == nil {
		return errNoVolumes
	}
	to, err := w.state.RPC.PeerID(e.To)
	if err != nil {
		return err
	}
	if w.migrations == nil {
		w.migrations = migrations{}
	}
	if e.HasReplicas {
		return w.migrateReplicated(ctx, e, to)
	}
	tell := w.progress()
	e.Incarnations, e.Existing = map[string]int64{}, nil
	for _, name := range slices.Sorted(maps.Keys(e.Volumes)) {
		s := w.migrations[name]
		if s == nil {
			v := migrate.Volume{Name: name, Incarnation: e.Volumes[name], Jobs: e.Jobs, Outdated: slices.Contains(e.Outdated, name)}
			if s, err = w.migrator.Begin(ctx, to, v); err != nil {
				return err
			}
			w.migrations[name] = s
		}
		if s.Foreign {
			e.Existing = append(e.Existing, name)
			continue
		}
		e.Incarnations[name] = s.Made
		if e.Last {
			err = s.Finish(ctx)
		} else {
			err = s.Precopy(ctx, func(detail string) { tell(api.Running, detail) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dryAuction holds an auction that awards nothing, to find out which nodes would take slots.
func (l *Loop) dryAuction(ctx context.Context, e *effect.DryAuction) error {
	e.Result, _ = l.Auctioneer.Hold(ctx, e.Lot)
	return ctx.Err()
}

// serveCheckVolumes fails unless this node can take part in a migration of named volumes. As the receiver, it lists those that it has
// already with other data. As the sender, it lists those that it has lost, and the mount points below the others.
func (l *Loop) serveCheckVolumes(ctx context.Context, req rpc.CheckVolumesRequest) (resp rpc.CheckVolumesResponse, err error) {
	if l.migrator == nil {
		return resp, api.Errorf(api.NotMovable, "no driver of node %s has named volumes", l.cfg.Name)
	}
	check := l.migrator.Check
	if req.Send {
		check = l.migrator.Lost
	}
	names, err := check(ctx, req.Volumes)
	if err != nil {
		return resp, api.Errorf(api.NotMovable, "node %s cannot copy volumes: %v", l.cfg.Name, err)
	}
	if req.Send {
		found := &effect.InspectVolumes{Volumes: req.Volumes}
		err = l.inspectVolumes(ctx, found)
		resp.Mounts = found.AllMounts()
		names = slices.Concat(names, slices.DeleteFunc(found.Lost, func(name string) bool { return slices.Contains(names, name) }))
	}
	for _, name := range names {
		resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name, Node: l.state.ID, NodeName: l.cfg.Name})
	}
	return resp, err
}
