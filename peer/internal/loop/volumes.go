package loop

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/runtime"
)

// noteEngine asks the container engine for its id, and stores that. If the engine has lost the id,
// as when somebody has pruned its volumes, it gets it back.
func (l *Loop) noteEngine(ctx context.Context, d runtime.VolumeDriver) error {
	l.engineMu.Lock()
	defer l.engineMu.Unlock()
	known := l.cfg.Dir.Engine(l.log)
	id, err := d.EngineID(ctx, known)
	if err != nil {
		return err
	}
	if id != known {
		if err := l.cfg.Dir.SetEngine(id); err != nil {
			return err
		}
	}
	l.state.Update(func(c *core.Core) { c.SetEngine(id) })
	return nil
}

// executeVolume executes an effect about named volumes.
func (l *Loop) executeVolume(ctx context.Context, e effect.Effect) (err error) {
	d := state.DriverWith[runtime.VolumeDriver](l.state)
	if d == nil {
		return errNoVolumes
	}
	switch e := e.(type) {
	case effect.AskEngine:
		err = l.noteEngine(ctx, d)
	case *effect.FindVolumes:
		e.Lost, err = d.LostVolumes(ctx, e.Names)
	case *effect.MakeVolume:
		if err := l.mayTouchData(ctx, e.Volume); err != nil {
			return err
		}
		if e.Made, err = d.MakeVolume(ctx, e.Volume, e.Incarnation); err == nil {
			err = l.revive(ctx, e.Volume.Source)
		}
	case effect.DeleteVolume:
		if err := l.mayTouchData(ctx, api.NamedVolume(e.Name, "")); err != nil {
			return err
		}
		asking, cancel := context.WithTimeout(ctx, state.EngineWait) // the engine goes on with a large one
		defer cancel()
		why := erase.Named
		if e.Unfinished {
			why = erase.Unfinished
		}
		if l.replicator == nil { // the driver does not show the files
			return erase.Do(why, e.Name, func() error { return d.RemoveVolume(asking, e.Name, e.Incarnation) })
		}
		err = l.replicator.Delete(asking, e.Name, e.Incarnation, why)
	}
	return err
}

// serveCreateVolume makes a named volume on this node, or adopts one that its engine has, and writes its record.
func (l *Loop) serveCreateVolume(ctx context.Context, req rpc.CreateVolumeRequest) (none rpc.Empty, err error) {
	d := state.DriverWith[runtime.VolumeDriver](l.state)
	if req.Volume == nil || d == nil {
		return none, api.Errorf(api.Invalid, "no driver of node %s has named volumes", l.cfg.Name)
	}
	name := req.Volume.Source
	if err := l.mayAdopt(ctx, *req.Volume); err != nil {
		return none, api.Errorf(api.VolumeInUse, "%v", err)
	}
	missing, _ := d.LostVolumes(ctx, []string{name}) // if the engine does not answer, nothing counts as lost
	if len(missing) > 0 {
		if err := state.Get(l.state, func(c *core.Core) error { return c.Volumes().RefuseBesideReplicas(name, time.Now()) }); err != nil {
			return none, err
		}
	}
	var run func(context.Context)
	l.update(func(c *core.Core) {
		lost := c.Volumes().Replaces(name, len(missing) > 0, time.Now())
		if lost || c.Volumes().Awaits(name) {
			v := c.Volumes().AsBefore(*req.Volume)
			run = func(ctx context.Context) { err = l.takeVolume(ctx, d, v, lost) }
			return
		}
		run = l.startFlow(c.CreateVolume("docker", *req.Volume, req.Project, func(fault error) { err = fault }))
	})
	run(ctx)
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case errors.As(err, new(action.ElsewhereError)):
		err = api.Errorf(api.VolumeDiffers, "%v", err).WithHint("%s", l.state.View().AdviseNotCreated(name))
	case err != nil:
		err = api.Errorf(api.Invalid, "node %s cannot have volume %s: %v", l.cfg.Name, name, err)
	}
	return none, err
}

// lostVolumes returns the named volumes that the engine should have for slots of a job, and does
// not. If it does not answer, nothing counts as lost.
func (l *Loop) lostVolumes(ctx context.Context, job string, slots []int) []string {
	var names []string
	var j *record.Job
	l.state.Read(func(c *core.Core) {
		names, j = append(c.VolumesHere(job, slots), c.MayBeElsewhere(job, slots)...), c.Job(job)
	})
	if len(names) == 0 {
		return nil
	}
	d, ok := l.state.Drivers[j.Spec.Driver].(runtime.VolumeDriver)
	if !ok {
		return nil
	}
	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		l.log.WithError(err).Debug("the engine does not say which volumes it has")
	}
	return lost
}

// missingReplica returns "" if this node has a whole replica of each volume that some slot of a call for bids would read. Otherwise it
// returns the name of a volume that is missing.
func (l *Loop) missingReplica(ctx context.Context, call bidding.Call) (name string) {
	for _, slot := range call.Slots {
		name = ""
		for _, volume := range call.Job.CopiesRead(slot) {
			if l.replicator == nil {
				return volume
			}
			if at, err := l.replicator.SnapshotTime(ctx, []string{volume}); err != nil || at.IsZero() {
				name = volume
			}
		}
		if name == "" {
			break
		}
	}
	return name
}

// hasVolumes counts the named volumes of a job that the engine has although the table does not know them. After the table was lost,
// replicas do not count: their primaries are on other nodes.
func (l *Loop) hasVolumes(ctx context.Context, driver runtime.Driver, call bidding.Call) int {
	d, ok := driver.(runtime.VolumeDriver)
	if !ok || len(call.Job.Volumes) == 0 {
		return 0
	}
	var names []string
	var tableLost bool
	l.state.Read(func(c *core.Core) { names, tableLost = c.NewVolumes(call), c.TableLoss() != nil })
	if len(names) == 0 {
		return 0
	}
	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		return 0
	}
	return len(slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(lost, name) || tableLost && l.isReplica(ctx, name)
	}))
}

// isReplica reports whether a named volume of the engine is a whole replica of one on another node.
func (l *Loop) isReplica(ctx context.Context, name string) bool {
	if l.replicator == nil {
		return false
	}
	at, err := l.replicator.SnapshotTime(ctx, []string{name})
	return err == nil && !at.IsZero()
}
