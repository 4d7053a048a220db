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

// NoteEngine reads the id of the container engine, saves it in the data directory, and passes it to the core. If the engine has lost its
// id, for example because its volumes were pruned, the saved id is restored.
func (m *Manager) NoteEngine(ctx context.Context, driver runtime.VolumeDriver) error {
	m.engineMu.Lock()
	defer m.engineMu.Unlock()

	savedID := m.cfg.Dir.Engine(m.log)
	id, err := driver.EngineID(ctx, savedID)
	if err != nil {
		return err
	}

	if id != savedID {
		if err := m.cfg.Dir.SetEngine(id); err != nil {
			return err
		}
	}
	m.state.Update(func(c *core.Core) { c.SetEngine(id) })
	return nil
}

// executeVolume executes an effect that identifies the engine, or that finds, creates or deletes named volumes. Any results are stored in
// the effect.
func (m *Manager) executeVolume(ctx context.Context, e effect.Effect) (err error) {
	driver := state.DriverWith[runtime.VolumeDriver](m.state)
	if driver == nil {
		return errNoVolumes
	}

	switch e := e.(type) {
	case effect.AskEngine:
		err = m.NoteEngine(ctx, driver)
	case *effect.FindVolumes:
		e.Lost, err = driver.LostVolumes(ctx, e.Names)
	case *effect.MakeVolume:
		if err := m.mayTouchData(ctx, e.Volume); err != nil {
			return err
		}
		e.Made, err = driver.MakeVolume(ctx, e.Volume, e.Incarnation)
		if err == nil {
			err = m.fillFromReplica(ctx, e.Volume.Source)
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

		// Without access to the volume's files, leave the deletion to the driver.
		if !m.canCopy {
			return erase.Do(why, e.Name, func() error { return driver.RemoveVolume(deleteCtx, e.Name, e.Incarnation) })
		}
		err = m.replicator.Delete(deleteCtx, e.Name, e.Incarnation, why)
	}
	return err
}

// serveCreateVolume creates a named volume on this node, or adopts the volume if it already exists on the engine. It then writes the
// volume's record.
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

	err = m.state.AskLoop(ctx, func(loop state.Executor) error { return m.createOrAdopt(ctx, loop, d, req, len(missing) > 0) })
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

// createOrAdopt creates the requested volume. If the cluster has lost a volume of that name, or expects one after a restore from a backup,
// it adopts the local volume as the replacement instead. The missing flag means that the volume does not exist on the engine.
func (m *Manager) createOrAdopt(
	ctx context.Context, loop state.Executor, d runtime.VolumeDriver, req rpc.CreateVolumeRequest, missing bool,
) (err error) {
	volume := *req.Volume
	var lost, adopt bool
	loop.RunFlow(ctx, func(c *core.Core) *flow.Flow {
		lost = c.Volumes.Replaces(volume.Source, missing, time.Now())
		adopt = lost || c.Volumes.Awaits(volume.Source)
		if adopt {
			volume = c.Volumes.WithFormerOptions(volume)
			return nil
		}
		return c.Volumes.CreateVolume("docker", volume, req.Project, func(fault error) { err = fault })
	})
	if adopt {
		return m.adoptVolume(ctx, d, volume, lost)
	}
	return err
}

// serveFindVolumes reports which of the requested volumes exist on this node's engine.
func (m *Manager) serveFindVolumes(ctx context.Context, req rpc.VolumesRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return resp, nil
	}

	missing, err := d.LostVolumes(ctx, req.Volumes)
	if err != nil {
		return resp, err
	}

	for _, name := range req.Volumes {
		if !slices.Contains(missing, name) {
			resp.Volumes = append(resp.Volumes, api.VolumeCopy{Name: name})
		}
	}
	return resp, nil
}
