package volumes

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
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
func (m *Manager) executeVolume(ctx context.Context, e effect.Effect) error {
	driver := m.state.DriverWith[runtime.VolumeDriver]()
	if driver == nil {
		return errNoVolumes
	}

	switch e := e.(type) {
	case effect.AskEngine:
		return m.NoteEngine(ctx, driver)
	case *effect.FindVolumes:
		lost, err := driver.LostVolumes(ctx, e.Names)
		e.Lost = lost
		return err
	case *effect.MakeVolume:
		return m.makeVolume(ctx, driver, e)
	case effect.DeleteVolume:
		err := m.deleteVolume(ctx, driver, e)
		m.noteDeletion(e.Name, e.Incarnation, err)
		return err
	}
	return nil
}

// makeVolume creates a named volume unless it exists, and stores the engine's description of it in the effect.
func (m *Manager) makeVolume(ctx context.Context, driver runtime.VolumeDriver, e *effect.MakeVolume) error {
	if err := m.checkSafeToWrite(ctx, e.Volume); err != nil {
		return err
	}

	var err error
	e.Made, err = driver.MakeVolume(ctx, e.Volume, e.Incarnation)
	if err != nil {
		return err
	}

	// An empty volume may have its data in a copy beside it.
	return m.fillFromCopy(ctx, e.Volume.Source)
}

// deleteVolume deletes a named volume, unless another cluster on this engine may be using it.
func (m *Manager) deleteVolume(ctx context.Context, driver runtime.VolumeDriver, e effect.DeleteVolume) error {
	if err := m.checkSafeToWrite(ctx, api.NamedVolume(e.Name, "")); err != nil {
		return err
	}
	if err := m.prepareTrash(ctx); err != nil {
		return err
	}

	// The engine keeps deleting a large volume after the timeout.
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	why := erase.UserRequested
	if e.Unfinished {
		why = erase.Unfinished
	}

	// Without access to the volume's files, leave the deletion to the driver.
	if !m.canCopy {
		return erase.Do(why, e.Name, func() error { return driver.RemoveVolume(ctx, e.Name, e.Incarnation) })
	}
	return m.replicator.Delete(ctx, e.Name, e.Incarnation, why)
}

// serveCreateVolume creates a named volume on this node, or adopts the volume if it already exists on the engine. It then writes the
// volume's record.
func (m *Manager) serveCreateVolume(ctx context.Context, req rpc.CreateVolumeRequest) (rpc.Empty, error) {
	driver := m.state.DriverWith[runtime.VolumeDriver]()
	if req.Volume == nil || driver == nil {
		return rpc.Empty{}, api.Errorf(api.Invalid, "no driver on node %s supports named volumes", m.cfg.Name)
	}

	name := req.Volume.Source
	if err := m.checkAdoptable(ctx, *req.Volume); err != nil {
		return rpc.Empty{}, api.Errorf(api.VolumeInUse, "%v", err)
	}

	// No search follows while the volume has a record, so a remembered answer would outlast the volume.
	m.searches.answers.forget(name)

	lost, err := driver.LostVolumes(ctx, []string{name})
	if err != nil {
		return rpc.Empty{}, m.cannotCreateError(name, err)
	}
	missing := len(lost) > 0
	if missing {
		// A new, empty volume must not take the place of a lost volume whose copies still have the data.
		err := m.state.Get(func(c *core.Core) error { return c.Volumes.CheckRecreate(name, time.Now()) })
		if err != nil {
			return rpc.Empty{}, err
		}
	}

	err = m.state.AskLoop(ctx, func(loop state.Executor) error {
		return m.createOrAdopt(ctx, loop, driver, req, missing)
	})
	if ctx.Err() != nil {
		return rpc.Empty{}, ctx.Err()
	}
	if err != nil {
		return rpc.Empty{}, m.cannotCreateError(name, err)
	}
	return rpc.Empty{}, m.state.AwaitStored(ctx, gossip.Topic{Prefixes: []string{record.VolumePrefix + name + "/"}})
}

// cannotCreateError converts a failure to create a volume into an error for the user.
func (m *Manager) cannotCreateError(name string, cause error) error {
	if errors.Is(cause, replica.ErrUnsaved) {
		return m.state.NotStored(cause)
	}
	if errors.As(cause, new(action.ElsewhereError)) {
		hint := policy.Recovery(m.state.View()).AdviseNotCreated(name)
		return api.Errorf(api.VolumeDiffers, "%v", cause).WithHint("%s", hint)
	}
	return api.Errorf(api.Invalid, "node %s cannot create volume %s: %v", m.cfg.Name, name, cause)
}

// createOrAdopt creates the requested volume. If the cluster is looking for a volume of that name, after a loss or a
// restore from a backup, the local volume becomes its replacement. The missing flag means that the container engine has no
// such volume.
func (m *Manager) createOrAdopt(
	ctx context.Context, loop state.Executor, driver runtime.VolumeDriver, req rpc.CreateVolumeRequest, missing bool,
) error {
	volume := *req.Volume
	var wasLost, shouldAdopt bool
	var createErr error

	// RunFlow runs the operation that the callback returns, and waits for it. An adoption is done afterward instead.
	loop.RunFlow(ctx, func(c *core.Core) *flow.Flow {
		wasLost = c.Volumes.WouldReplaceLost(volume.Source, missing, time.Now())
		shouldAdopt = wasLost || c.Volumes.Awaits(volume.Source)
		if shouldAdopt {
			volume = c.Volumes.WithFormerOptions(volume)
			return nil
		}
		return c.Volumes.CreateVolume("docker", volume, req.Project, func(err error) { createErr = err })
	})

	if shouldAdopt {
		return m.adoptVolume(ctx, driver, volume, wasLost)
	}
	return createErr
}

// serveFindVolumes reports which of the requested volumes exist on this node's engine.
func (m *Manager) serveFindVolumes(ctx context.Context, req rpc.VolumesRequest) (rpc.VolumesResponse, error) {
	driver := m.state.DriverWith[runtime.VolumeDriver]()
	if driver == nil {
		return rpc.VolumesResponse{}, nil
	}
	return listExisting(ctx, driver, req.Volumes)
}

// listExisting returns a response with an entry for each of the named volumes that exists on the driver's engine.
func listExisting(ctx context.Context, driver runtime.VolumeDriver, names []string) (rpc.VolumesResponse, error) {
	missing, err := driver.LostVolumes(ctx, names)
	if err != nil {
		return rpc.VolumesResponse{}, err
	}

	var existing []api.VolumeCopy
	for _, name := range names {
		if !slices.Contains(missing, name) {
			existing = append(existing, api.VolumeCopy{Name: name})
		}
	}
	return rpc.VolumesResponse{Volumes: existing}, nil
}
