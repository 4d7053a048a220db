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
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// This file tells engines apart that have one id, see [core.Comparison].

// Timing of the looks for a comparison that is due.
const (
	compareEvery = 2 * time.Second
	compareSoon  = 100 * time.Millisecond // while the node does not act yet
)

// probeMade is what the engine notes with the volume by which engines are compared.
const probeMade = 1

// watchEngine compares this node's engine with others of its id whenever that is due, until ctx ends.
func (p *Loop) watchEngine(ctx context.Context) error {
	d := state.DriverWith[runtime.EngineRenamer](p.State)
	if d == nil {
		return nil
	}
	for {
		p.Lock()
		due, wait := p.Core.ToCompare(time.Now()), compareEvery
		if p.Core.Ready() != nil && time.Since(p.Core.Started()) < time.Minute {
			wait = compareSoon
		}
		p.Unlock()
		if due != nil && p.Connected(due.With[0]) {
			if err := p.compareEngines(ctx, d, due); err != nil && ctx.Err() == nil {
				p.Log.WithError(err).Warn("another node has the id of this node's container engine, and the two cannot be told apart yet")
				wait = 5 * compareEvery
			}
			p.Wake()
		}
		if !pause(ctx, wait) {
			return nil
		}
	}
}

// compareEngines carries out a comparison, and gives the engine a new id if it needs one.
func (p *Loop) compareEngines(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison) error {
	ctx, cancel := context.WithTimeout(ctx, 3*state.EngineWait)
	defer cancel()
	if err := p.probe(ctx, d, c); err != nil {
		return err
	}
	p.Lock()
	id, keeper := p.Core.Compared(c)
	p.Unlock()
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
	return p.splitEngine(ctx, d, c, id, keeper)
}

// probe makes a volume, and asks the other nodes whether their engines have it.
func (p *Loop) probe(ctx context.Context, d runtime.VolumeDriver, c *core.Comparison) (err error) {
	name := "orch-probe-" + p.ID.Short()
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
		asking.Go(func() { views[i], errs[i] = p.askEngine(ctx, id, c, name) })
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

// askEngine asks a node which of the volumes of a comparison its engine has, and whether it has the probe.
func (p *Loop) askEngine(ctx context.Context, id api.NodeID, c *core.Comparison, probe string) (view core.EngineView, err error) {
	q := rpc.Question{Op: "engine", ID: c.Engine, Names: append([]string{probe}, c.Volumes...), Work: state.EngineWait}
	err = p.Ask(ctx, id, q, func(a rpc.Answer) error {
		for _, v := range a.Volumes {
			view.Has = append(view.Has, v.Name)
		}
		return nil
	})
	if api.CodeOf(err) == api.BadRequest {
		return core.EngineView{Unknown: true}, nil
	}
	view.Same = slices.Contains(view.Has, probe)
	return view, err
}

// ownEngine answers that question with the volumes that the engine has. It fails if the engine has another id by now.
func (p *Loop) ownEngine(ctx context.Context, q rpc.Question) (a rpc.Answer) {
	d := state.DriverWith[runtime.VolumeDriver](p.State)
	if d == nil {
		return rpc.Answer{Error: rpc.AsError(errNoVolumes)}
	}
	if slices.ContainsFunc(q.Names, func(name string) bool { return !api.ValidVolumeName(name) }) || p.Config.Dir.Engine(p.Log) != q.ID {
		return rpc.Answer{Error: api.Errorf(api.Stale, "node %s has no such engine, or no such volumes", p.Config.Name)}
	}
	lost, err := d.LostVolumes(ctx, q.Names)
	if err != nil {
		return rpc.Answer{Error: rpc.AsError(err)}
	}
	for _, name := range q.Names {
		if !slices.Contains(lost, name) {
			a.Volumes = append(a.Volumes, api.VolumeCopy{Name: name})
		}
	}
	return a
}

// splitEngine gives the engine a new id, with the records of its volumes. Keeper is the node that keeps the old one. If this
// stops halfway, the next comparison does it again, or volumes are listed twice.
func (p *Loop) splitEngine(ctx context.Context, d runtime.EngineRenamer, c *core.Comparison, id string, keeper api.NodeID) error {
	p.engineNote.Lock()
	defer p.engineNote.Unlock()
	p.Lock()
	split, err := p.Core.SplitEngine(c, id, time.Now())
	p.Unlock()
	if err != nil {
		return err
	}
	if _, err := p.StoreData(ctx, split.Before...); err != nil {
		return err
	}
	if err := p.Config.Dir.SetEngine(id); err != nil { // an engine without an id gets this one
		return err
	}
	if err := d.RenameEngine(ctx, id); err != nil {
		return err
	}
	p.Lock()
	p.Core.SetEngine(id)
	p.Unlock()
	p.Wake()
	what := "its container engine had the id of that of " + p.NameNow(keeper) + ", as on a cloned machine, and has got one of its own"
	if len(split.Names) > 0 {
		what += "; it keeps the volumes " + strings.Join(split.Names, ", ")
	}
	p.Log.Warn(what)
	p.EventLog.Add(time.Now(), events.Alarm{Kind: api.EventAlarmClone, Node: p.ID, Name: p.Config.Name, Since: time.Now(), What: what}.Event())
	_, err = p.StoreData(ctx, split.After...)
	return err
}
