package loop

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
)

// This file tells container engines apart that have the same id, see [core.Comparison].

// Timing of the checks whether this node's container engine has to be compared with another that has the same id.
const (
	compareEvery = 2 * time.Second
	compareSoon  = 100 * time.Millisecond // while the node does not act yet
)

// probeMade is the incarnation of the volume that is made to find out whether two nodes share a container engine.
const probeMade = 1

// watchEngine compares this node's container engine with others of the same id whenever the core wants that, until ctx ends.
func (l *Loop) watchEngine(ctx context.Context) error {
	d := state.DriverWith[runtime.EngineRenamer](l.state)
	if d == nil {
		return nil
	}
	for {
		var due *core.Comparison
		wait := compareEvery
		l.state.Update(func(c *core.Core) {
			due = c.ToCompare(time.Now())
			if c.Ready() != nil && time.Since(c.Started()) < time.Minute {
				wait = compareSoon
			}
		})
		if due != nil && l.state.RPC.Connected(due.With[0]) {
			if err := l.compareEngines(ctx, d, due); err != nil && ctx.Err() == nil {
				l.log.WithError(err).Warn("another node has the id of this node's container engine, and the two cannot be told apart yet")
				wait = 5 * compareEvery
			}
			l.state.Wake()
		}
		if !pause(ctx, wait) {
			return nil
		}
	}
}

// compareEngines finds out whether the nodes of c share this node's container engine, and gives the engine a new id if it is a clone.
func (l *Loop) compareEngines(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison) error {
	ctx, cancel := context.WithTimeout(ctx, 3*state.EngineWait)
	defer cancel()
	if err := l.probe(ctx, d, c); err != nil {
		return err
	}
	var id string
	var keeper api.NodeID
	l.state.Update(func(node *core.Core) { id, keeper = node.EvaluateComparison(c) })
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
	return l.splitEngine(ctx, d, c, id, keeper)
}

// probe makes a temporary volume, and asks the other nodes of a comparison whether their engines have it: those that do share this node's
// engine. It puts their responses into c, and fails if the first of them has given none.
func (l *Loop) probe(ctx context.Context, d runtime.VolumeDriver, c *core.Comparison) (err error) {
	name := "orch-probe-" + l.state.ID.Short()
	if _, err := d.MakeVolume(ctx, api.Volume{Type: "volume", Source: name}, probeMade); err != nil {
		return err
	}
	defer func() {
		removing, cancel := context.WithTimeout(context.WithoutCancel(ctx), state.EngineWait)
		defer cancel()
		err = errors.Join(err, d.RemoveVolume(removing, name, probeMade))
	}()
	views, errs := make([]core.EngineView, len(c.With)), make([]error, len(c.With))
	var asking sync.WaitGroup
	for i, id := range c.With {
		asking.Go(func() { views[i], errs[i] = l.askEngine(ctx, id, c, name) })
	}
	asking.Wait()
	if lost, err := d.LostVolumes(ctx, []string{name}); err != nil || len(lost) > 0 {
		return errors.Join(err, fmt.Errorf("the volume %s has gone while other nodes looked for it", name))
	}
	for i, id := range c.With {
		if errs[i] == nil {
			c.Answers[id] = views[i]
		}
	}
	return errs[0]
}

// askEngine asks a node which of the volumes of a comparison its engine has, and whether it has the volume named probe.
func (l *Loop) askEngine(ctx context.Context, id api.NodeID, c *core.Comparison, probe string) (view core.EngineView, err error) {
	req := rpc.EngineRequest{Engine: c.Engine, Volumes: append([]string{probe}, c.Volumes...)}
	resp, err := rpc.CompareEngine.Allow(state.EngineWait).Call(ctx, l.state.RPC, id, req)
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
func (l *Loop) serveCompareEngine(ctx context.Context, req rpc.EngineRequest) (resp rpc.VolumesResponse, _ error) {
	d := state.DriverWith[runtime.VolumeDriver](l.state)
	if d == nil {
		return resp, errNoVolumes
	}
	invalid := func(name string) bool { return !api.ValidVolumeName(name) }
	if slices.ContainsFunc(req.Volumes, invalid) || l.cfg.Dir.Engine(l.log) != req.Engine {
		return resp, api.Errorf(api.Stale, "node %s has no such engine, or no such volumes", l.cfg.Name)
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
func (l *Loop) splitEngine(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison, id string, keeper api.NodeID) error {
	l.engineMu.Lock()
	defer l.engineMu.Unlock()
	var split core.Split
	var err error
	l.state.Update(func(node *core.Core) { split, err = node.SplitEngine(c, id, time.Now()) })
	if err != nil {
		return err
	}
	if _, err := l.state.StoreRecords(ctx, split.Before...); err != nil {
		return err
	}
	if err := l.cfg.Dir.SetEngine(id); err != nil { // an engine without an id gets this one
		return err
	}
	if err := d.RenameEngine(ctx, id); err != nil {
		return err
	}
	l.state.Update(func(c *core.Core) { c.SetEngine(id) })
	l.state.Wake()
	what := "its container engine had the id of that of " + l.state.NameOf(keeper) + ", as on a cloned machine, and has got one of its own"
	if len(split.Names) > 0 {
		what += "; it keeps the volumes " + strings.Join(split.Names, ", ")
	}
	l.log.Warn(what)
	l.addCloneAlarm(what)
	_, err = l.state.StoreRecords(ctx, split.After...)
	return err
}
