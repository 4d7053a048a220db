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
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Timing of the calls to the drivers.
const (
	relistEvery = 5 * time.Second
	checkEvery  = 10 * time.Second // a listing can trigger an earlier check

	listShare    = 3                      // the pause after a list is this many times its duration
	listPauseMax = 200 * time.Millisecond // upper limit of that pause
)

// ListContainers lists the containers of all drivers and passes the result to the core. All callers that are waiting when
// a listing starts share its result, so a hung engine costs them only one timeout.
func (l *Loop) ListContainers(ctx context.Context) {
	request := l.listRequests.Add(1)

	// Only one listing runs at a time, so an older result never replaces a newer one.
	select {
	case l.listLock <- struct{}{}:
		defer func() { <-l.listLock }()
	case <-ctx.Done():
		return
	}

	if request <= l.listServedUpTo {
		return // a listing that began after this call has already finished
	}
	if !timing.Sleep(ctx, time.Until(l.nextListAt)) {
		return
	}

	// This listing serves every request made so far.
	l.listServedUpTo = l.listRequests.Load()
	began := time.Now()
	defer l.scheduleNextList(began)

	listings := l.listAllDrivers(ctx)
	if ctx.Err() != nil {
		return
	}
	l.reportListings(listings, began)
}

// scheduleNextList sets the pause after a listing. The pause leaves the engines time for other work, and lets more callers
// share a listing when many containers start at once.
func (l *Loop) scheduleNextList(lastBegan time.Time) {
	now := time.Now()
	pause := min(listShare*now.Sub(lastBegan), listPauseMax)
	l.nextListAt = now.Add(pause + l.state.CrowdPause())
}

// driverListing is the result of listing one driver's containers.
type driverListing struct {
	driver     string
	containers []runtime.Container
	err        error
}

// listAllDrivers lists the containers of each driver. It queries them concurrently, so that a hung driver does not delay
// the others.
func (l *Loop) listAllDrivers(ctx context.Context) []driverListing {
	names := slices.Sorted(maps.Keys(l.state.Drivers))
	listings := make([]driverListing, len(names))

	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			listCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
			defer cancel()
			containers, err := l.state.Drivers[name].List(listCtx)
			listings[i] = driverListing{driver: name, containers: containers, err: err}
		})
	}
	calls.Wait()
	return listings
}

// reportListings merges the drivers' listings and passes this node's containers to the core.
func (l *Loop) reportListings(listings []driverListing, began time.Time) {
	var containers []action.Container
	failedDrivers := map[string]bool{}
	for _, listing := range listings {
		l.recheckIfUnexpected(listing)

		if listing.err != nil {
			// Keep the driver's previous list, so that its tasks do not count as gone.
			previous, hasPrevious := l.lastContainers(listing.driver)
			if !hasPrevious {
				return // there is no previous list to fall back on
			}
			failedDrivers[listing.driver] = true
			containers = append(containers, previous...)
			continue
		}

		ownContainers := l.state.Claim(listing.driver, listing.containers)
		first := len(containers)
		containers = append(containers, make([]action.Container, len(ownContainers))...)
		for i := range ownContainers { // in place, because containers are large
			containers[first+i].Driver = listing.driver
			containers[first+i].Container = ownContainers[i]
		}
	}

	l.state.Update(func(c *core.Core) { c.Machine.SetContainers(containers, failedDrivers, began) })
	l.network.TasksChanged()
	l.state.Wake()
}

// recheckIfUnexpected triggers a health check if a healthy driver failed to list its containers, or a faulty one succeeded.
func (l *Loop) recheckIfUnexpected(listing driverListing) {
	healthy := l.state.Get(func(c *core.Core) bool { return c.Machine.CheckFault(listing.driver) == "" })

	if healthy && listing.err != nil {
		l.log.WithError(listing.err).WithField("driver", listing.driver).Warn("failed to list containers")
		state.Signal(l.recheck)
	}
	if !healthy && listing.err == nil {
		state.Signal(l.recheck)
	}
}

// lastContainers returns a driver's containers from the most recent listing. It returns false if no listing has completed yet.
func (l *Loop) lastContainers(driver string) (containers []action.Container, listed bool) {
	l.state.Read(func(c *core.Core) {
		last := c.Machine.Listing()
		listed = !last.At.IsZero()
		for _, container := range last.Containers {
			if container.Driver == driver {
				containers = append(containers, container)
			}
		}
	})
	return containers, listed
}

// watchContainers keeps the core's container list and the health of the drivers up to date. It lists the containers periodically and
// whenever a driver reports a change. It runs until ctx is done or watching a driver fails.
func (l *Loop) watchContainers(ctx context.Context) error {
	var watchers sync.WaitGroup
	defer watchers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // must run before watchers.Wait

	watchErrs := make(chan error, len(l.state.Drivers))
	for _, driver := range l.state.Drivers {
		watchers.Go(func() {
			err := driver.Watch(ctx, func() { state.Signal(l.relist) })
			if err != nil && ctx.Err() == nil {
				watchErrs <- fmt.Errorf("failed to watch the containers of driver %s: %w", driver.Name(), err)
			}
		})
	}

	l.checkDrivers(ctx)
	l.ListContainers(ctx)

	// Health checks get their own goroutine, because a hung engine blocks the listings.
	watchers.Go(func() { l.watchDrivers(ctx) })
	return l.keepListing(ctx, watchErrs)
}

// keepListing lists the containers periodically and on request, until ctx is done or a watcher reports an error.
func (l *Loop) keepListing(ctx context.Context, watchErrs <-chan error) error {
	ticker := timing.NewTicker(relistEvery)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-watchErrs:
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

// checkDrivers checks whether each driver is able to start tasks, and reports any fault to the core.
func (l *Loop) checkDrivers(ctx context.Context) {
	for name, driver := range l.state.Drivers {
		err := l.probeDriver(ctx, driver)
		if ctx.Err() != nil {
			return
		}

		fault := l.driverFault(driver, err)
		l.state.Update(func(c *core.Core) {
			if c.Machine.CheckFault(name) != fault {
				l.log.WithField("driver", name).WithField("fault", fault).Info("driver health changed")
			}
			c.Machine.SetDriverFault(name, fault)
		})
	}
}

// probeDriver runs a driver's health check. For a healthy driver with volumes, it also refreshes the id of the container engine.
func (l *Loop) probeDriver(ctx context.Context, driver runtime.Driver) error {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	if err := driver.Check(ctx); err != nil {
		return err
	}

	if volumeDriver, ok := driver.(runtime.VolumeDriver); ok {
		err := l.volumes.NoteEngine(ctx, volumeDriver)
		if err != nil && ctx.Err() == nil {
			l.log.WithError(err).Debug("failed to get the id of the container engine")
		}
	}
	return nil
}

// driverFault returns why a driver cannot start tasks, given the result of its health check. It returns "" if the driver works.
func (l *Loop) driverFault(driver runtime.Driver, probeErr error) string {
	if probeErr != nil {
		return probeErr.Error()
	}

	// The driver that provides the task network also depends on a working network filter.
	if _, ok := driver.(runtime.NetworkDriver); ok {
		if err := l.network.FilterFault(); err != nil {
			return err.Error()
		}
	}
	return ""
}

// lookUpAddresses gives the core the host's current IP addresses, which can change while the node runs.
func (l *Loop) lookUpAddresses() {
	addresses := identity.MachineAddresses() // queries the kernel, so it runs outside the core's lock
	l.state.Update(func(c *core.Core) { c.Machine.SetAddresses(addresses) })
}
