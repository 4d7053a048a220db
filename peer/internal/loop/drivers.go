package loop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Timing of the calls to the drivers.
const (
	relistEvery = 5 * time.Second
	checkEvery  = 10 * time.Second // or at once, see noteList

	listShare    = 3                      // the pause after a list is this many times its duration
	listPauseMax = 200 * time.Millisecond // but no longer than this
)

// ListContainers updates the list of containers. Lists are made one at a time, so the last one stored is the
// newest. Callers that are waiting when a list begins share it, so an engine that hangs delays them
// all by only one timeout. The pause after each list leaves the engines time for other work, and
// lets callers that start many containers at once share more lists.
func (l *Loop) ListContainers(ctx context.Context) {
	request := l.listAsked.Add(1)
	select {
	case l.listing <- struct{}{}:
		defer func() { <-l.listing }()
	case <-ctx.Done():
		return
	}

	if l.listBegun >= request { // a list that began after this call has already finished
		return
	}
	if !timing.Sleep(ctx, time.Until(l.listNext)) {
		return
	}

	l.listBegun = l.listAsked.Load()
	began := time.Now()
	defer func() {
		now := time.Now()
		l.listNext = now.Add(min(listShare*now.Sub(began), listPauseMax) + l.state.CrowdPause())
	}()

	names := slices.Sorted(maps.Keys(l.state.Drivers))
	lists, errs := make([][]runtime.Container, len(names)), make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names { // all at once, so that one that hangs does not hold up the others
		calls.Go(func() {
			lctx, cancel := context.WithTimeout(ctx, state.EngineWait)
			defer cancel()
			lists[i], errs[i] = l.state.Drivers[name].List(lctx)
		})
	}
	calls.Wait()
	if ctx.Err() != nil {
		return
	}

	var containers []action.Container
	unlisted := map[string]bool{}
	for i, name := range names {
		l.noteList(name, errs[i])
		if errs[i] != nil {
			old, listed := l.lastContainers(name)
			if !listed {
				return // without a first list nothing can be decided
			}

			// Keep the previous list, so that the tasks do not count as gone.
			unlisted[name] = true
			containers = append(containers, old...)
			continue
		}

		containers = slices.Grow(containers, len(lists[i]))
		for _, c := range l.state.Claim(name, lists[i]) {
			containers = append(containers, action.Container{Driver: name, Container: c})
		}
	}

	l.state.Update(func(c *core.Core) { c.Machine.SetContainers(containers, unlisted, began) })
	l.network.TasksChanged()
	l.state.Wake()
}

// noteList triggers a check of the drivers if the result of a list contradicts the driver's last check.
func (l *Loop) noteList(driver string, err error) {
	usable := state.Get(l.state, func(c *core.Core) bool { return c.Machine.DriverFault(driver) == "" })
	if (err == nil) == usable {
		return
	}

	if err != nil {
		l.log.WithError(err).WithField("driver", driver).Warn("failed to list containers")
	}
	state.Signal(l.recheck)
}

// lastContainers returns the containers of one driver in the last list. It returns false if there is no list yet.
func (l *Loop) lastContainers(driver string) (containers []action.Container, listed bool) {
	l.state.Read(func(c *core.Core) {
		last := c.Machine.Listing()
		containers = slices.Clone(last.Containers)
		listed = !last.At.IsZero()
	})
	return slices.DeleteFunc(containers, func(h action.Container) bool { return h.Driver != driver }), listed
}

// watchContainers keeps the list of containers and the health of the drivers up to date until ctx
// ends.
func (l *Loop) watchContainers(ctx context.Context) error {
	errs := make(chan error, len(l.state.Drivers))
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // before the watchers are waited for

	for _, d := range l.state.Drivers {
		watchers.Go(func() {
			if err := d.Watch(ctx, func() { state.Signal(l.relist) }); err != nil && ctx.Err() == nil {
				errs <- fmt.Errorf("watch %s: %w", d.Name(), err)
			}
		})
	}

	l.checkDrivers(ctx)
	l.ListContainers(ctx)

	// This has its own goroutine, since an engine that hangs holds up the loop below.
	watchers.Go(func() { l.keepChecking(ctx) })

	list := timing.NewTicker(relistEvery)
	defer list.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-errs:
			return err
		case <-l.relist:
			l.ListContainers(ctx)
		case <-list.C():
			l.ListContainers(ctx)
		}
	}
}

// keepChecking checks the drivers every checkEvery, and when recheck has a value, until ctx ends.
func (l *Loop) keepChecking(ctx context.Context) {
	check := timing.NewTicker(checkEvery)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-check.C():
		case <-l.recheck:
		}
		l.checkDrivers(ctx)
	}
}

// checkDrivers asks every driver whether it could start something.
func (l *Loop) checkDrivers(ctx context.Context) {
	for name, d := range l.state.Drivers {
		cctx, cancel := context.WithTimeout(ctx, state.EngineWait)
		err := d.Check(cctx)
		if volumeDriver, ok := d.(runtime.VolumeDriver); ok && err == nil {
			if err := l.volumes.NoteEngine(cctx, volumeDriver); err != nil && cctx.Err() == nil {
				l.log.WithError(err).Debug("failed to get the id of the container engine")
			}
		}
		cancel()
		if ctx.Err() != nil {
			return
		}

		if _, ok := d.(runtime.NetworkDriver); ok && err == nil {
			err = l.network.FilterFault()
		}
		fault := ""
		if err != nil {
			fault = err.Error()
		}

		l.state.Update(func(c *core.Core) {
			if c.Machine.DriverFault(name) != fault {
				l.log.WithField("driver", name).WithField("fault", fault).Info("driver changed")
			}
			c.Machine.SetDriverFault(name, fault)
		})
	}
}

// lookUpAddresses updates the addresses of the machine, which can change while the node runs.
func (l *Loop) lookUpAddresses() {
	own := identity.MachineAddresses() // it asks the kernel, so the core is not locked meanwhile
	l.state.Update(func(c *core.Core) { c.Machine.SetAddresses(own) })
}
