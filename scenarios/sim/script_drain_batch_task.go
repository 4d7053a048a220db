package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
)

// This script drains a node with a task that must not run twice. Later it changes another such job, or drains a
// node where tasks of that job may be complete. No task may run twice, or again once it is complete.
var _ = register(Script{
	Name: "drain-batch-task",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, batchOnce: true, deadline: 25 * time.Second}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batchlong", 1+rng.IntN(2))
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "web", 1)
		p.addOf(at+5*time.Second, "owner", "batchlong", "drain", 0)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "batch", 2)
		if rng.IntN(2) == 0 {
			p.addWrite(at+36*time.Second, rng.IntN(p.Nodes), "put", "batch", 2)
		} else {
			p.add(at+36*time.Second, rng.IntN(p.Nodes), "drain", 0)
		}
	},
	bugs: []Bug{
		plant("epoch-blind", "a node refuses an award whose epoch it knows already",
			core.Faults{Standing: func(st *bidding.SlotView) {
				st.HasRecord = false
				st.Epoch = 0
				st.LabelEpoch = 0
			}}),
		plant("complete-again", "a complete task never runs again",
			core.Faults{World: forgetComplete, Standing: func(st *bidding.SlotView) { st.Complete = false }}),
		plant("after-stop-blind", "a slot that must not run twice is not accepted while its owner has it",
			core.Faults{Standing: func(st *bidding.SlotView) { st.Served, st.OwnerAlive = false, false }}),
		plant("stopped-early", "a node says stopped only when nothing is left of the task", core.Faults{Actions: reportStoppedEarly}),
		{Name: "complete-moved", Rule: "a complete task counts as served for ever",
			Plant: completeIsServed, Written: completeAsRan, Seed: 3},
		plant("drain-stays", "tasks on a node that drains are moved", core.Faults{World: nobodyDrains}),
		{Name: "batch-in-place", Rule: "a batch job with a new specification gets a new life", Written: inPlace, Seed: 1},
		{Name: "no-release", Rule: "the owner of a slot that must not run twice is asked to let it go", NoRelease: true},
	},
})
