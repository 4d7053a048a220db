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

// This file tells container engines apart that have the same id, see [core.Comparison].

// Timing of the checks whether this node's container engine has to be compared with another that has the same id.
const (
	compareEvery = 2 * time.Second
	compareSoon  = 100 * time.Millisecond // while the node does not act yet
)

// probeIncarnation is the incarnation of the volume that is made to find out whether two nodes share a container engine.
const probeIncarnation = 1

// watchEngine compares this node's container engine with others of the same id whenever the core wants that, until ctx ends.
func (m *Manager) watchEngine(ctx context.Context) {
	d := state.DriverWith[runtime.EngineRenamer](m.state)
	if d == nil {
		return
	}

	for {
		var comparison *core.Comparison
		wait := compareEvery
		m.state.Update(func(c *core.Core) {
			comparison = c.EngineCheck.ToCompare(time.Now())
			if c.Phase.Ready() != nil && time.Since(c.Phase.Started()) < time.Minute {
				wait = compareSoon
			}
		})

		if comparison != nil && m.state.RPC.Connected(comparison.With[0]) {
			if err := m.compareEngines(ctx, d, comparison); err != nil && ctx.Err() == nil {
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

// compareEngines finds out whether the nodes of c share this node's container engine, and gives the engine a new id if it is a clone.
func (m *Manager) compareEngines(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison) error {
	ctx, cancel := context.WithTimeout(ctx, 3*state.EngineWait)
	defer cancel()

	if err := m.probe(ctx, d, c); err != nil {
		return err
	}

	var id string
	var keeper api.NodeID
	m.state.Update(func(node *core.Core) { id, keeper = node.EngineCheck.EvaluateComparison(c) })
	if id == "" {
		return nil
	}

	lost, err := d.LostVolumes(ctx, c.Volumes)
	if err != nil {
		return err
	}
	for _, name := range c.Volumes {
		if slices.Contains(lost, name) {
			continue
		}
		v, err := d.MakeVolume(ctx, api.Volume{Type: "volume", Source: name}, 0) // it only returns one that is there
		if err != nil {
			return err
		}
		c.Here[name] = v.Made
	}

	return m.splitEngine(ctx, d, c, id, keeper)
}

// probe makes a temporary volume, and asks the other nodes of a comparison whether their engines have it: those that do share this node's
// engine. It puts their responses into c, and fails if the first of them has given none.
func (m *Manager) probe(ctx context.Context, d runtime.VolumeDriver, c *core.Comparison) (err error) {
	name := "orch-probe-" + m.state.ID.Short()
	if _, err := d.MakeVolume(ctx, api.Volume{Type: "volume", Source: name}, probeIncarnation); err != nil {
		return err
	}
	defer func() {
		removeCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.EngineWait)
		defer cancel()
		err = errors.Join(err, d.RemoveVolume(removeCtx, name, probeIncarnation))
	}()

	views, errs := make([]core.EngineView, len(c.With)), make([]error, len(c.With))
	var calls sync.WaitGroup
	for i, id := range c.With {
		calls.Go(func() { views[i], errs[i] = m.askEngine(ctx, id, c, name) })
	}
	calls.Wait()

	// If the probe was deleted meanwhile, a shared engine would look like a clone.
	if lost, err := d.LostVolumes(ctx, []string{name}); err != nil || len(lost) > 0 {
		return errors.Join(err, fmt.Errorf("volume %s disappeared while other nodes were checking for it", name))
	}

	for i, id := range c.With {
		if errs[i] == nil {
			c.Answers[id] = views[i]
		}
	}
	return errs[0]
}

// askEngine asks a node which of the volumes of a comparison its engine has, and whether it has the volume named probe.
func (m *Manager) askEngine(ctx context.Context, id api.NodeID, c *core.Comparison, probe string) (view core.EngineView, err error) {
	req := rpc.EngineRequest{Engine: c.Engine, Volumes: append([]string{probe}, c.Volumes...)}
	resp, err := rpc.CompareEngine.Allow(state.EngineWait).Call(ctx, m.state.RPC, id, req)
	if api.CodeOf(err) == api.BadRequest {
		return core.EngineView{Unknown: true}, nil
	}

	for _, v := range resp.Volumes {
		view.Has = append(view.Has, v.Name)
	}
	view.Same = slices.Contains(view.Has, probe)
	return view, err
}

// serveCompareEngine lists those of the named volumes that this node's engine has. It fails if the engine has another id by now.
func (m *Manager) serveCompareEngine(ctx context.Context, req rpc.EngineRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](m.state)
	if d == nil {
		return resp, errNoVolumes
	}

	invalid := func(name string) bool { return !api.ValidVolumeName(name) }
	if slices.ContainsFunc(req.Volumes, invalid) || m.cfg.Dir.Engine(m.log) != req.Engine {
		return resp, api.Errorf(api.Stale, "node %s has no such engine, or no such volumes", m.cfg.Name)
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

// splitEngine gives the container engine a new id, and moves the records of its volumes to that id. Keeper is the node whose engine
// keeps the old one. If this stops halfway, the next comparison does it again, or volumes are listed twice.
func (m *Manager) splitEngine(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison, id string, keeper api.NodeID) error {
	m.engineMu.Lock()
	defer m.engineMu.Unlock()

	var split core.Split
	var err error
	m.state.Update(func(node *core.Core) { split, err = node.EngineCheck.SplitEngine(c, id, time.Now()) })
	if err != nil {
		return err
	}
	if _, err := m.state.StoreRecords(ctx, split.Before...); err != nil {
		return err
	}

	if err := m.cfg.Dir.SetEngine(id); err != nil { // an engine without an id gets this one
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

	_, err = m.state.StoreRecords(ctx, split.After...)
	return err
}
