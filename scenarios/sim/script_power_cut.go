package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// This script cuts the power of all hosts, which start again within 15 seconds. Their clocks may be off by
// hours, or they were away for longer than removals are kept. No task may move.
var _ = register(Script{
	Name: "power-cut",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise.lost, p.noCrashes = 0, true
		if rng.IntN(2) == 0 {
			p.retention = time.Second
		}
		for i := range p.Nodes {
			p.add(at+11*time.Second, i, "skew", 0) // an agent reads the clock's error when it starts
		}
		for i, name := range drawnNames[:3] {
			p.addWrite(at+time.Duration(i)*time.Second, rng.IntN(p.Nodes), "submit", name, 1+rng.IntN(3))
		}
		p.add(at+11*time.Second, 0, "stay", 0)
		p.add(at+12*time.Second, 0, "poweroff", 0)
	},
	bugs: []Bug{
		plant("no-boot-grace", "an owner that was not seen since this node started is unknown, not dead", core.Faults{World: noGrace}),
		plant("no-truth", "an owner corrects a record about itself that is wrong", core.Faults{Actions: leaveRecords}),
		{Name: "by-clock", Rule: "no clock orders records", Written: byClock, Seed: 4},
		{Name: "refuse-future", Rule: "no record is refused for its time", RefuseFuture: true},
		{Name: "drop-after-absence", Rule: "no node drops its table because it was away", DropAfterAbsence: true, Seed: 11},
		{Name: "sync-when-ready", Rule: "a node compares tables before it is ready", SyncWhenReady: true},
	},
})
