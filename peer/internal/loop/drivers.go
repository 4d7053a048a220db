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
	checkEvery  = 10 * time.Second // noteList can trigger an earlier check

	listShare    = 3                      // the pause after a list is this many times its duration
	listPauseMax = 200 * time.Millisecond // upper limit of that pause
)

// ListContainers lists the containers of all drivers and passes the result to the core.
//
// Only one listing runs at a time, so an older result never replaces a newer one. All callers that are waiting when a listing starts share
// its result, so a hung engine costs them only one timeout. A short pause between listings leaves the engines time for other work, and lets
// more callers share a listing when many containers start at once.
func (l *Loop) ListContainers(ctx context.Context) {
	// Number this request, then wait for the running listing to finish.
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

	// This listing serves every request made so far.
	l.listBegun = l.listAsked.Load()
	began := time.Now()
	defer func() {
		now := time.Now()
		l.listNext = now.Add(min(listShare*now.Sub(began), listPauseMax) + l.state.CrowdPause())
	}()

	// Query the drivers concurrently, so that a hung driver does not delay the others.
	names := slices.Sorted(maps.Keys(l.state.Drivers))
	lists, errs := make([][]runtime.Container, len(names)), make([]error, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			listCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
			defer cancel()
			lists[i], errs[i] = l.state.Drivers[name].List(listCtx)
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
			previous, listed := l.lastContainers(name)
			if !listed {
				return // there is no previous list to fall back on
			}

			// Keep the previous list, so that the tasks do not count as gone.
			unlisted[name] = true
			containers = append(containers, previous...)
			continue
		}

		// Keep only the containers that belong to this node.
		containers = slices.Grow(containers, len(lists[i]))
		for _, c := range l.state.Claim(name, lists[i]) {
			containers = append(containers, action.Container{Driver: name, Container: c})
		}
	}

	l.state.Update(func(c *core.Core) { c.Machine.SetContainers(containers, unlisted, began) })
	l.network.TasksChanged()
	l.state.Wake()
}

// noteList takes the outcome of listing a driver's containers, and triggers a health check if the outcome is unexpected: either a healthy
// driver failed, or a faulty driver succeeded.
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

// lastContainers returns a driver's containers from the most recent listing. It returns false if no listing has completed yet.
func (l *Loop) lastContainers(driver string) (containers []action.Container, listed bool) {
	l.state.Read(func(c *core.Core) {
		last := c.Machine.Listing()
		containers = slices.Clone(last.Containers)
		listed = !last.At.IsZero()
	})
	return slices.DeleteFunc(containers, func(h action.Container) bool { return h.Driver != driver }), listed
}

// watchContainers keeps the core's container list and the health of the drivers up to date. It lists the containers periodically and
// whenever a driver reports a change. It runs until ctx is done or watching a driver fails.
func (l *Loop) watchContainers(ctx context.Context) error {
	errs := make(chan error, len(l.state.Drivers))
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // must run before watchers.Wait

	for _, d := range l.state.Drivers {
		watchers.Go(func() {
			if err := d.Watch(ctx, func() { state.Signal(l.relist) }); err != nil && ctx.Err() == nil {
				errs <- fmt.Errorf("watch %s: %w", d.Name(), err)
			}
		})
	}

	l.checkDrivers(ctx)
	l.ListContainers(ctx)

	// Health checks get their own goroutine, because a hung engine blocks the loop below.
	watchers.Go(func() { l.watchDrivers(ctx) })

	ticker := timing.NewTicker(relistEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-errs:
			return err
		case <-l.relist:
			l.ListContainers(ctx)
		case <-ticker.C():
			l.ListContainers(ctx)
		}
	}
}

// watchDrivers checks the health of the drivers periodically and on request, until ctx is done.
func (l *Loop) watchDrivers(ctx context.Context) {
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

// checkDrivers checks whether each driver is able to start tasks, and reports any fault to the core. It also refreshes the id of the
// container engine.
func (l *Loop) checkDrivers(ctx context.Context) {
	for name, driver := range l.state.Drivers {
		checkCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
		err := driver.Check(checkCtx)
		if volumeDriver, ok := driver.(runtime.VolumeDriver); ok && err == nil {
			if err := l.volumes.NoteEngine(checkCtx, volumeDriver); err != nil && checkCtx.Err() == nil {
				l.log.WithError(err).Debug("failed to get the id of the container engine")
			}
		}
		cancel()
		if ctx.Err() != nil {
			return
		}

		// The driver that provides the task network also depends on a working network filter.
		if _, ok := driver.(runtime.NetworkDriver); ok && err == nil {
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

// lookUpAddresses gives the core the host's current IP addresses, which can change while the node runs.
func (l *Loop) lookUpAddresses() {
	addresses := identity.MachineAddresses() // queries the kernel, so it runs outside the core's lock
	l.state.Update(func(c *core.Core) { c.Machine.SetAddresses(addresses) })
}
