package loop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// Timing of questions to the drivers.
const (
	relistEvery = 5 * time.Second
	checkEvery  = 10 * time.Second // or at once, see noteList

	listShare    = 3                      // the pause after a list is this many times its duration
	listPauseMax = 200 * time.Millisecond // but no longer than this
)

// list updates the list of containers. Lists are made one at a time, so the last one stored is the
// newest. Callers that are waiting when a list begins share it, so an engine that hangs delays them
// all by only one timeout. The pause after each list leaves the engines time for other work, and
// lets callers that start many containers at once share more lists.
func (p *Loop) list(ctx context.Context) {
	asked := p.listAsked.Add(1)
	select {
	case p.listing <- struct{}{}:
		defer func() { <-p.listing }()
	case <-ctx.Done():
		return
	}
	if p.listBegun >= asked {
		return
	}
	if !pause(ctx, time.Until(p.listNext)) {
		return
	}
	p.listBegun = p.listAsked.Load()
	began := time.Now()
	defer func() {
		now := time.Now()
		p.listNext = now.Add(min(listShare*now.Sub(began), listPauseMax) + p.crowdPause())
	}()
	names := slices.Sorted(maps.Keys(p.Drivers))
	lists, errs := make([][]runtime.Container, len(names)), make([]error, len(names))
	var asking sync.WaitGroup
	for i, name := range names { // all at once, so that one that hangs does not hold up the others
		asking.Go(func() {
			lctx, cancel := context.WithTimeout(ctx, state.EngineWait)
			defer cancel()
			lists[i], errs[i] = p.Drivers[name].List(lctx)
		})
	}
	asking.Wait()
	if ctx.Err() != nil {
		return
	}
	var all []action.Container
	unlisted := map[string]bool{}
	for i, name := range names {
		p.noteList(name, errs[i])
		if errs[i] != nil {
			old, listed := p.heldBy(name)
			if !listed {
				return // without a first list nothing can be decided
			}
			unlisted[name] = true
			all = append(all, old...)
			continue
		}
		all = slices.Grow(all, len(lists[i]))
		for _, c := range p.Claim(name, lists[i]) {
			all = append(all, action.Container{Driver: name, Container: c})
		}
	}
	p.Lock()
	p.Core.SetContainers(all, unlisted, began)
	p.nameTasks()
	p.Unlock()
	p.Wake()
}

// pause waits for d or until ctx ends, and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	return ctx.Err() == nil
}

// noteList has the drivers checked if the list of one fails although its last check did not, or the
// other way round.
func (p *Loop) noteList(driver string, err error) {
	p.Lock()
	usable := p.Core.Fault(driver) == ""
	p.Unlock()
	if (err == nil) == usable {
		return
	}
	if err != nil {
		p.Log.WithError(err).WithField("driver", driver).Warn("containers cannot be listed")
	}
	state.Poke(p.recheck)
}

// heldBy returns the containers of one driver in the last list. It returns false if there is no
// list yet.
func (p *Loop) heldBy(driver string) ([]action.Container, bool) {
	p.Lock()
	defer p.Unlock()
	last := p.Core.Listing()
	return slices.DeleteFunc(slices.Clone(last.Containers), func(h action.Container) bool { return h.Driver != driver }), !last.At.IsZero()
}

// watchContainers keeps the list of containers and the health of the drivers up to date until ctx
// ends.
func (p *Loop) watchContainers(ctx context.Context) error {
	errs := make(chan error, len(p.Drivers))
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // before the watchers are waited for
	for _, d := range p.Drivers {
		watchers.Go(func() {
			if err := d.Watch(ctx, func() { state.Poke(p.relist) }); err != nil && ctx.Err() == nil {
				errs <- fmt.Errorf("watch %s: %w", d.Name(), err)
			}
		})
	}
	p.checkDrivers(ctx)
	p.list(ctx)
	// This has its own goroutine, since an engine that hangs holds up the loop below.
	watchers.Go(func() { p.keepChecking(ctx) })
	list := time.NewTicker(relistEvery)
	defer list.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-errs:
			return err
		case <-p.relist:
			p.list(ctx)
		case <-list.C:
			p.list(ctx)
		}
	}
}

// keepChecking checks the drivers every checkEvery, and when p.recheck says so, until ctx ends.
func (p *Loop) keepChecking(ctx context.Context) {
	check := time.NewTicker(checkEvery)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-check.C:
		case <-p.recheck:
		}
		p.checkDrivers(ctx)
	}
}

// checkDrivers asks every driver whether it could start something.
func (p *Loop) checkDrivers(ctx context.Context) {
	for name, d := range p.Drivers {
		cctx, cancel := context.WithTimeout(ctx, state.EngineWait)
		err := d.Check(cctx)
		if volumes, ok := d.(runtime.VolumeDriver); ok && err == nil {
			if err := p.noteEngine(cctx, volumes); err != nil && cctx.Err() == nil {
				p.Log.WithError(err).Debug("the engine does not say its id")
			}
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		why := ""
		if err != nil {
			why = err.Error()
		}
		p.Lock()
		if p.Core.Fault(name) != why {
			p.Log.WithField("driver", name).WithField("fault", why).Info("driver changed")
		}
		p.Core.SetFault(name, why)
		p.Unlock()
	}
}

// lookUpAddresses updates the addresses of the machine, which can change while the node runs.
func (p *Loop) lookUpAddresses() {
	own := identity.MachineAddresses() // it asks the kernel, so the lock is not held
	p.Lock()
	p.Core.SetAddresses(own)
	p.Unlock()
}
