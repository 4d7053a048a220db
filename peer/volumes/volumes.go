package volumes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/runtime"
)

// NoteEngine asks the container engine for its id, and stores that. If the engine has lost the id,
// as when somebody has pruned its volumes, it gets it back.
func (m *Manager) NoteEngine(ctx context.Context, d runtime.VolumeDriver) error {
	m.engineMu.Lock()
	defer m.engineMu.Unlock()

	known := m.cfg.Dir.Engine(m.log)
	id, err := d.EngineID(ctx, known)
	if err != nil {
		return err
	}

	if id != known {
		if err := m.cfg.Dir.SetEngine(id); err != nil {
			return err
		}
	}
	m.state.Update(func(c *core.Core) { c.SetEngine(id) })
	return nil
}

// executeVolume executes an effect about named volumes.
func (m *Manager) executeVolume(ctx context.Context, e effect.Effect) (err error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return errNoVolumes
	}

	switch e := e.(type) {
	case effect.AskEngine:
		err = m.NoteEngine(ctx, d)
	case *effect.FindVolumes:
		e.Lost, err = d.LostVolumes(ctx, e.Names)
	case *effect.MakeVolume:
		if err := m.mayTouchData(ctx, e.Volume); err != nil {
			return err
		}
		e.Made, err = d.MakeVolume(ctx, e.Volume, e.Incarnation)
		if err == nil {
			err = m.revive(ctx, e.Volume.Source)
		}
	case effect.DeleteVolume:
		// Another cluster on this engine may be using the volume.
		if err := m.mayTouchData(ctx, api.NamedVolume(e.Name, "")); err != nil {
			return err
		}

		deleteCtx, cancel := context.WithTimeout(ctx, state.EngineWait) // the engine keeps deleting a large volume after the timeout
		defer cancel()
		why := erase.Named
		if e.Unfinished {
			why = erase.Unfinished
		}

		if !m.canCopy { // the driver does not show the files
			return erase.Do(why, e.Name, func() error { return d.RemoveVolume(deleteCtx, e.Name, e.Incarnation) })
		}
		err = m.replicator.Delete(deleteCtx, e.Name, e.Incarnation, why)
	}
	return err
}

// serveCreateVolume makes a named volume on this node, or adopts one that its engine has, and writes its record.
func (m *Manager) serveCreateVolume(ctx context.Context, req rpc.CreateVolumeRequest) (none rpc.Empty, err error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if req.Volume == nil || d == nil {
		return none, api.Errorf(api.Invalid, "no driver on node %s supports named volumes", m.cfg.Name)
	}

	name := req.Volume.Source
	if err := m.mayAdopt(ctx, *req.Volume); err != nil {
		return none, api.Errorf(api.VolumeInUse, "%v", err)
	}

	// A new, empty volume must not take the place of a lost volume whose copies still have the data.
	missing, _ := d.LostVolumes(ctx, []string{name}) // if the engine does not answer, nothing counts as lost
	if len(missing) > 0 {
		if err := state.Get(m.state, func(c *core.Core) error { return c.Volumes.RefuseBesideReplicas(name, time.Now()) }); err != nil {
			return none, err
		}
	}

	err = m.state.AskLoop(ctx, func(loop state.Executor) error { return m.makeOrTake(ctx, loop, d, req, len(missing) > 0) })
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case errors.As(err, new(action.ElsewhereError)):
		err = api.Errorf(api.VolumeDiffers, "%v", err).WithHint("%s", policy.Recovery(m.state.View()).AdviseNotCreated(name))
	case err != nil:
		err = api.Errorf(api.Invalid, "node %s cannot create volume %s: %v", m.cfg.Name, name, err)
	}
	return none, err
}

// makeOrTake takes the volume of req if it is awaited or lost, and otherwise runs the flow that makes it. Missing says
// that the engine does not have it.
func (m *Manager) makeOrTake(
	ctx context.Context, loop state.Executor, d runtime.VolumeDriver, req rpc.CreateVolumeRequest, missing bool,
) (err error) {
	v := *req.Volume
	var lost, take bool
	loop.RunFlow(ctx, func(c *core.Core) *flow.Flow {
		lost = c.Volumes.Replaces(v.Source, missing, time.Now())
		take = lost || c.Volumes.Awaits(v.Source)
		if take {
			v = c.Volumes.AsBefore(v)
			return nil
		}
		return c.Volumes.CreateVolume("docker", v, req.Project, func(fault error) { err = fault })
	})
	if take {
		return m.takeVolume(ctx, d, v, lost)
	}
	return err
}

// serveFindVolumes lists those of the named volumes that tasks would find on the engine of this node.
func (m *Manager) serveFindVolumes(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return resp, nil
	}

	lost, err := d.LostVolumes(ctx, req.Volumes)
	if err != nil {
		return resp, err
	}

	for _, name := range req.Volumes {
		if !slices.Contains(lost, name) {
			resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name})
		}
	}
	return resp, nil
}
