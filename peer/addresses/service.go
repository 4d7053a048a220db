package addresses

import (
	"cmp"
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/addresses"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A node with closed ports queries all others at each check, so the interval grows with the cluster.
const (
	checkEvery   = 5 * time.Second
	checkPerNode = 250 * time.Millisecond
)

// watchService tells the claimants how well this node serves clients compared with the others, until ctx ends.
func (k *Keeper) watchService(ctx context.Context) {
	var failedSince time.Time
	for pause := checkEvery; timing.Sleep(ctx, timing.OnGrid(pause)); {
		claimants := k.all()
		if len(claimants) == 0 {
			failedSince = time.Time{}
			continue
		}

		own := k.ownService()
		failedSince = cmp.Or(failedSince, time.Now())
		failedFor := time.Since(failedSince)
		if own.Failed() == 0 {
			failedSince = time.Time{}
		}

		var others answers
		for ip, c := range claimants {
			if others == nil && own.Closed > 0 && c.report.Load().role.State != api.AddressCannot {
				others = k.askAll(ctx)
			}
			deference := others.about(&record.Address{IP: ip}).DeferenceOf(own, failedFor)
			c.deference.Store(&deference)
		}
		pause = max(checkEvery, time.Duration(len(others))*checkPerNode)
	}
}

func (k *Keeper) ownService() (own addresses.Service) {
	unopened := k.closedPorts()
	k.state.Read(func(c *core.Core) {
		own = addresses.ServiceOf(c.World(time.Now()), unopened, func(driver string) bool { return c.Machine.DriverFault(driver) != "" })
		_, nodeState := c.FloatingAddresses()
		own.Draining = isDraining(nodeState)
	})
	return own
}
