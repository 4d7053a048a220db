package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// This script runs tasks with health checks, and makes a host on which tasks do not work for long. They must
// soon work on another host.
var _ = register(Script{
	Name: "unhealthy-node",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksHealth: true, deadline: 45 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1+rng.IntN(3))
		p.addOf(at+5*time.Second, "owner", "web", "ail", time.Minute)
	},
	bugs: []Bug{
		plant("unhealthy-early", "a task whose checks fail goes on if it has not been healthy yet", core.Faults{Local: healthyOnce}),
		plant("unhealthy-stay", "a task that is not healthy any more is restarted", core.Faults{Local: allWork}),
		plant("unhealthy-in-place", "a task that is unhealthy after each restart is placed on another node",
			core.Faults{Local: forgetRestarts}),
	},
})
