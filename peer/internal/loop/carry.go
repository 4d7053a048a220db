package loop

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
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

// openCarry begins to take named volumes of other nodes, and copies of them, if a driver of this node has such.
func (p *Loop) openCarry() {
	driver := state.DriverWith[runtime.FilesDriver](p.State)
	if driver == nil {
		return
	}
	d := paths.Recovering{FilesDriver: driver}
	turns, keeper := &paths.Turns{}, &aside.Keeper{Engine: d, Name: p.asideName, Record: p.recordAside, Notify: p.announce}
	p.copies = replicate.Open(replicate.Config{
		Engine: d, Freezer: state.DriverWith[runtime.Freezer](p.State), Links: p.links, Prepare: p.prepareJob, Takes: p.takesCopy, Turns: turns, Log: p.Log,
		Aside: keeper, Known: p.knownOf, Notify: p.announce, Fault: p.noteFault, Now: p.Config.Now, Dir: filepath.Join(p.Config.Dir.Path, "copies"),
	})
	p.carry = migrate.Open(migrate.Config{
		Dir: filepath.Join(p.Config.Dir.Path, "carried"), Engine: d, Links: p.links, Prepare: p.prepareJob, Removed: p.isRemoved, Turns: turns, Aside: keeper, Log: p.Log,
		Vacate: p.copies.Vacate, Left: func(name string) time.Time { return p.knownOf(name).Left },
	})
}

// prepareJob gets what the tasks of a job need, so that they start at once.
func (p *Loop) prepareJob(ctx context.Context, job string) error {
	err := errors.New("it is about to stop") // unless the flow gets to its end
	p.Lock()
	f := p.Core.PrepareJob(job, func(result error) { err = result })
	if f == nil {
		p.Unlock()
		return errors.New("it does not know the job " + job + ", or cannot run it")
	}
	run := p.carryOut(f)
	p.Unlock()
	defer context.AfterFunc(ctx, f.Cancel)()
	run(ctx)
	return err
}

// isRemoved reports whether this node is about to delete a volume.
func (p *Loop) isRemoved(name string) bool {
	p.Lock()
	defer p.Unlock()
	return slices.ContainsFunc(p.Core.Volumes().Undeleted(), func(d action.Discard) bool { return d.Volume.Name == name })
}

// carrying are the volumes that one flow copies to another node, by name.
type carrying map[string]*migrate.Sending

func (s carrying) close() {
	for _, v := range s {
		v.Close()
	}
}

// copyVolumes sends volumes to another node, and what has changed in them since the last time.
func (w *worker) copyVolumes(ctx context.Context, e *effect.MigrateVolumes) error {
	if w.carry == nil {
		return errNoVolumes
	}
	to, err := w.PeerID(e.To)
	if err != nil {
		return err
	}
	if w.sending == nil {
		w.sending = carrying{}
	}
	if e.HasReplicas {
		return w.moveCopied(ctx, e, to)
	}
	tell := w.progress()
	e.Incarnations, e.Existing = map[string]int64{}, nil
	for _, name := range slices.Sorted(maps.Keys(e.Volumes)) {
		s := w.sending[name]
		if s == nil {
			if s, err = w.carry.Begin(ctx, to, migrate.Volume{Name: name, Life: e.Volumes[name], Jobs: e.Jobs, Outdated: slices.Contains(e.Outdated, name)}); err != nil {
				return err
			}
			w.sending[name] = s
		}
		if s.Foreign {
			e.Existing = append(e.Existing, name)
			continue
		}
		e.Incarnations[name] = s.Made
		if e.Last {
			err = s.Finish(ctx)
		} else {
			err = s.Approach(ctx, func(detail string) { tell(api.Running, detail) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// askTakers holds an auction that awards nothing.
func (p *Loop) askTakers(ctx context.Context, e *effect.DryAuction) error {
	e.Result, _ = p.Auctioneer.Hold(ctx, e.Lot)
	return ctx.Err()
}

// ownVolumes answers the question whether this node can take named volumes from another one. It lists those that it has with
// data of somebody else. With On the question is whether it can send them, and it lists those that it has lost, and in
// Names the mount points below the others.
func (p *Loop) ownVolumes(ctx context.Context, q rpc.Question) rpc.Answer {
	if p.carry == nil {
		return rpc.Answer{Error: api.Errorf(api.NotMovable, "no driver of node %s has named volumes", p.Config.Name)}
	}
	ask := p.carry.Check
	if q.On {
		ask = p.carry.Lost
	}
	names, err := ask(ctx, q.Names)
	if err != nil {
		return rpc.Answer{Error: api.Errorf(api.NotMovable, "node %s cannot copy volumes: %v", p.Config.Name, err)}
	}
	out := []api.VolumeCopy{}
	for _, name := range names {
		out = append(out, api.VolumeCopy{Name: name, Node: p.ID, NodeName: p.Config.Name})
	}
	a := rpc.Answer{Volumes: out}
	if q.On {
		found := &effect.InspectVolumes{Volumes: q.Names}
		a.Error, a.Names = rpc.AsError(p.inspectVolumes(ctx, found)), found.AllMounts()
		for _, name := range slices.DeleteFunc(found.Lost, func(name string) bool { return slices.Contains(names, name) }) {
			a.Volumes = append(a.Volumes, api.VolumeCopy{Name: name, Node: p.ID, NodeName: p.Config.Name})
		}
	}
	return a
}
