package sim

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
)

// This file has what an agent does with the containers on its host, in place of a real node's drivers.

// relist asks the engine for the containers. If it does not answer, the old list remains.
func (a *agent) relist() {
	if a.host.engine.down {
		a.core.Machine.SetContainers(a.containers, map[string]bool{driverName: true}, a.now())
		a.core.Machine.SetDriverFault(driverName, "the engine does not answer")
		return
	}
	a.containers = a.host.engine.list(a.id)
	a.core.Machine.SetContainers(a.containers, nil, a.now())
	a.core.Machine.SetDriverFault(driverName, "")
}

// whenUp calls do once the engine answers.
func (a *agent) whenUp(do func()) {
	if !a.host.engine.down {
		do()
		return
	}
	a.after(time.Second, func() { a.whenUp(do) })
}

// prepare fetches the image for an award, and calls then after a moment, whether it has the image
// or not.
func (a *agent) prepare(aw bidding.Award, job gossip.Record, then func()) {
	f := a.core.Prefetcher.Prepare(aw, job, a.now())
	if f == nil {
		then()
		return
	}
	a.execute(f)
	a.after(300*time.Millisecond, then)
}

// reap ends the containers of the nodes that this host was before it was wiped.
func (a *agent) reap() {
	for _, c := range slices.Clone(a.host.engine.containers) {
		if c.Labels.Node != a.id && a.core.WhyLeftover(*c, a.now()) != nil {
			a.host.engine.exit(c.ID, exitKilled)
			a.host.engine.remove(c.ID)
		}
	}
}
