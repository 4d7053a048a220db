package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file determines whether nodes that report the same engine id share one container engine or have clones of it. See [core.Comparison].

// Intervals for checking whether an engine comparison is due.
const (
	compareEvery = 2 * time.Second
	compareSoon  = 100 * time.Millisecond // during startup, while the node is not ready
)

// probeIncarnation is the incarnation of the temporary volume that tests whether two nodes share a container engine.
const probeIncarnation = 1

// watchEngine detects whether this node's container engine is a clone. Whenever the core requests it, the engine is compared with the
// engines of other nodes that report the same id. It runs until ctx is done.
func (m *Manager) watchEngine(ctx context.Context) {
	driver := state.DriverWith[runtime.EngineRenamer](m.state)
	if driver == nil {
		return
	}

	for {
		var comparison *core.Comparison
		wait := compareEvery
		m.state.Update(func(c *core.Core) {
			comparison = c.EngineCheck.DueComparison(time.Now())
			if c.Phase.Ready() != nil && time.Since(c.Phase.Started()) < time.Minute {
				wait = compareSoon
			}
		})

		// The comparison needs a response from the first listed node, which is the oldest member among them.
		if comparison != nil && m.state.RPC.Connected(comparison.With[0]) {
			if err := m.compareEngines(ctx, driver, comparison); err != nil && ctx.Err() == nil {
				m.log.WithError(err).Warn(
					"another node reports the same container engine id; cannot determine yet whether the engine is shared or cloned")
				wait = 5 * compareEvery
			}
			m.state.Wake()
		}

		if !timing.Sleep(ctx, wait) {
			return
		}
	}
}

// compareEngines determines whether the nodes that report the same engine id really share this node's container engine. If the local engine
// turns out to be a clone, it gets a new id.
func (m *Manager) compareEngines(ctx context.Context, driver runtime.EngineRenamer, comparison *core.Comparison) error {
	ctx, cancel := context.WithTimeout(ctx, 3*state.EngineWait)
	defer cancel()

	if err := m.probe(ctx, driver, comparison); err != nil {
		return err
	}

	// The core returns no new id if the engine can keep its current one.
	var newID string
	var keeper api.NodeID
	m.state.Update(func(c *core.Core) { newID, keeper = c.EngineCheck.EvaluateComparison(comparison) })
	if newID == "" {
		return nil
	}

	// Collect the incarnations of the volumes that exist on the local engine.
	missing, err := driver.LostVolumes(ctx, comparison.Volumes)
	if err != nil {
		return err
	}
	for _, name := range comparison.Volumes {
		if slices.Contains(missing, name) {
			continue
		}
		v, err := driver.MakeVolume(ctx, api.Volume{Type: "volume", Source: name}, 0) // the volume exists, so this only looks it up
		if err != nil {
			return err
		}
		comparison.Here[name] = v.Made
	}

	return m.splitEngine(ctx, driver, comparison, newID, keeper)
}

// probe tests which nodes share this node's container engine. It creates a temporary volume and asks the other nodes of the comparison
// whether they can see it. The responses are stored in the comparison. Only the first node is required to respond.
func (m *Manager) probe(ctx context.Context, driver runtime.VolumeDriver, comparison *core.Comparison) (err error) {
	name := "orch-probe-" + m.state.ID.Short()
	if _, err := driver.MakeVolume(ctx, api.Volume{Type: "volume", Source: name}, probeIncarnation); err != nil {
		return err
	}
	defer func() {
		removeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.EngineWait)
		defer cancel()
		err = errors.Join(err, driver.RemoveVolume(removeCtx, name, probeIncarnation))
	}()

	answers, errs := make([]core.EngineView, len(comparison.With)), make([]error, len(comparison.With))
	var calls sync.WaitGroup
	for i, id := range comparison.With {
		calls.Go(func() { answers[i], errs[i] = m.askEngine(ctx, id, comparison, name) })
	}
	calls.Wait()

	// If the probe was deleted meanwhile, a shared engine would look like a clone.
	if lost, err := driver.LostVolumes(ctx, []string{name}); err != nil || len(lost) > 0 {
		return errors.Join(err, fmt.Errorf("volume %s disappeared while other nodes were checking for it", name))
	}

	for i, id := range comparison.With {
		if errs[i] == nil {
			comparison.Answers[id] = answers[i]
		}
	}
	return errs[0]
}

// askEngine asks a node which of the compared volumes exist on its engine. If the node also sees the probe volume, it shares this node's
// engine.
func (m *Manager) askEngine(ctx context.Context, node api.NodeID, c *core.Comparison, probe string) (view core.EngineView, err error) {
	req := rpc.EngineRequest{Engine: c.Engine, Volumes: append([]string{probe}, c.Volumes...)}
	resp, err := rpc.CompareEngine.Allow(state.EngineWait).Call(ctx, m.state.RPC, node, req)

	// An older release does not know this request.
	if api.CodeOf(err) == api.BadRequest {
		return core.EngineView{Unknown: true}, nil
	}

	for _, v := range resp.Volumes {
		view.Has = append(view.Has, v.Name)
	}
	view.Same = slices.Contains(view.Has, probe)
	return view, err
}

// serveCompareEngine reports which of the requested volumes exist on this node's engine. It fails if the engine's id no longer matches the
// request.
func (m *Manager) serveCompareEngine(ctx context.Context, req rpc.EngineRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return resp, errNoVolumes
	}

	invalid := func(name string) bool { return !api.ValidVolumeName(name) }
	if slices.ContainsFunc(req.Volumes, invalid) || m.cfg.Dir.Engine(m.log) != req.Engine {
		return resp, api.Errorf(api.Stale, "node %s has no such engine, or no such volumes", m.cfg.Name)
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

// splitEngine gives a cloned container engine a new id, and moves the records of its volumes to that id. The keeper is the node whose
// engine retains the old id. If the split is interrupted, either the next comparison repeats it, or some volumes are listed twice.
func (m *Manager) splitEngine(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison, id string, keeper api.NodeID) error {
	m.engineMu.Lock()
	defer m.engineMu.Unlock()

	// Record the volumes under the new id before renaming the engine, so that they always have a record.
	var split core.Split
	var err error
	m.state.Update(func(node *core.Core) { split, err = node.EngineCheck.SplitEngine(c, id, time.Now()) })
	if err != nil {
		return err
	}
	if _, err := m.state.StoreRecords(ctx, split.Before...); err != nil {
		return err
	}

	// Save the id in the data directory first. An engine that has no id is given the saved one.
	if err := m.cfg.Dir.SetEngine(id); err != nil {
		return err
	}
	if err := d.RenameEngine(ctx, id); err != nil {
		return err
	}
	m.state.Update(func(c *core.Core) { c.SetEngine(id) })
	m.state.Wake()

	message := "this node's container engine had the same id as the " +
		"engine of " + m.state.NameOf(keeper) + ", as on a cloned host, and was given a new id"
	if len(split.Names) > 0 {
		message += "; it keeps the volumes " + strings.Join(split.Names, ", ")
	}
	m.log.Warn(message)
	m.state.AddCloneAlarm(message)

	// Finally, remove the volumes from the old id.
	_, err = m.state.StoreRecords(ctx, split.After...)
	return err
}
