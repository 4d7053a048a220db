package loop

import (
	"context"
	"errors"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volume/erase"
	"github.com/exitae337/orchestergo/runtime"
)

// noteEngine asks the container engine for its id, and stores that. If the engine has lost the id,
// as when somebody has pruned its volumes, it gets it back.
func (p *Loop) noteEngine(ctx context.Context, d runtime.VolumeDriver) error {
	p.engineNote.Lock()
	defer p.engineNote.Unlock()
	known := p.Config.Dir.Engine(p.Log)
	id, err := d.EngineID(ctx, known)
	if err != nil {
		return err
	}
	if id != known {
		if err := p.Config.Dir.SetEngine(id); err != nil {
			return err
		}
	}
	p.Lock()
	p.Core.SetEngine(id)
	p.Unlock()
	return nil
}

// doVolume carries out an effect about named volumes.
func (p *Loop) doVolume(ctx context.Context, e effect.Effect) (err error) {
	d := state.DriverWith[runtime.VolumeDriver](p.State)
	if d == nil {
		return errNoVolumes
	}
	switch e := e.(type) {
	case effect.AskEngine:
		err = p.noteEngine(ctx, d)
	case *effect.FindVolumes:
		e.Lost, err = d.LostVolumes(ctx, e.Names)
	case *effect.MakeVolume:
		if e.Made, err = d.MakeVolume(ctx, e.Volume, e.Incarnation); err == nil {
			err = p.revive(ctx, e.Volume.Source)
		}
	case effect.DeleteVolume:
		asking, cancel := context.WithTimeout(ctx, state.EngineWait) // the engine goes on with a large one
		defer cancel()
		why := erase.Named
		if e.Unfinished {
			why = erase.Unfinished
		}
		if p.copies == nil { // the driver does not show the files
			return erase.Do(why, e.Name, func() error { return d.RemoveVolume(asking, e.Name, e.Incarnation) })
		}
		err = p.copies.Delete(asking, e.Name, e.Incarnation, why)
	}
	return err
}

// createVolume answers a question that has this node make a named volume, or take one that its engine has.
func (p *Loop) createVolume(ctx context.Context, q rpc.Question) rpc.Answer {
	if q.Volume == nil || state.DriverWith[runtime.VolumeDriver](p.State) == nil {
		return rpc.Answer{Error: api.Errorf(api.Invalid, "no driver of node %s has named volumes", p.Config.Name)}
	}
	var err error
	p.Lock()
	run := p.carryOut(p.Core.CreateVolume("docker", *q.Volume, q.Project, func(fault error) { err = fault }))
	p.Unlock()
	run(ctx)
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case errors.As(err, new(action.ElsewhereError)):
		err = api.Errorf(api.VolumeDiffers, "%v", err).WithHint("orch volume ls lists the volumes and their nodes")
	case err != nil:
		err = api.Errorf(api.Invalid, "node %s cannot have volume %s: %v", p.Config.Name, q.Volume.Source, err)
	}
	return rpc.Answer{Error: rpc.AsError(err)}
}

// lostVolumes returns the named volumes that the engine should have for slots of a job, and does
// not. If it does not answer, nothing counts as lost.
func (p *Loop) lostVolumes(ctx context.Context, job string, slots []int) []string {
	p.Lock()
	names, unrecorded, j := p.Core.VolumesHere(job, slots), p.Core.MayBeElsewhere(job, slots), p.Core.Job(job)
	p.Unlock()
	if names = append(names, unrecorded...); len(names) == 0 {
		return nil
	}
	d, ok := p.Drivers[j.Spec.Driver].(runtime.VolumeDriver)
	if !ok {
		return nil
	}
	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		p.Log.WithError(err).Debug("the engine does not say which volumes it has")
	}
	return lost
}

// lacksCopy names a volume of which this node has no whole copy, although each called slot that it could have reads one. It
// returns "" if it has all for some slot.
func (p *Loop) lacksCopy(ctx context.Context, call bidding.Call) (name string) {
	for _, slot := range call.Slots {
		name = ""
		for _, volume := range call.Job.CopiesRead(slot) {
			if p.copies == nil {
				return volume
			}
			if at, err := p.copies.Moment(ctx, []string{volume}); err != nil || at.IsZero() {
				name = volume
			}
		}
		if name == "" {
			break
		}
	}
	return name
}

// hasVolumes counts the named volumes of a job that the engine has although the cluster does not
// know them. After a lost table, copies do not count: the volumes that they were made of are on other nodes.
func (p *Loop) hasVolumes(ctx context.Context, driver runtime.Driver, call bidding.Call) int {
	d, ok := driver.(runtime.VolumeDriver)
	if !ok || len(call.Job.Volumes) == 0 {
		return 0
	}
	p.Lock()
	names, tableLost := p.Core.NewVolumes(call), p.Core.Loss() != nil
	p.Unlock()
	if len(names) == 0 {
		return 0
	}
	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		return 0
	}
	return len(slices.DeleteFunc(names, func(name string) bool { return slices.Contains(lost, name) || tableLost && p.isCopy(ctx, name) }))
}

// isCopy reports whether a named volume of the engine is a whole copy of one on another node.
func (p *Loop) isCopy(ctx context.Context, name string) bool {
	if p.copies == nil {
		return false
	}
	at, err := p.copies.Moment(ctx, []string{name})
	return err == nil && !at.IsZero()
}
