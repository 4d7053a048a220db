package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
)

// This script mixes random writes with random faults of all kinds. Then the whole cluster is healed.
var _ = register(Script{
	Name:  "random-faults",
	share: 32,
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.mix(rng, at, slices.Concat(gentleSteps, faults))
		p.withGlobal()
	},
	bugs: []Bug{
		plant("never-break", "an old copy stops when the new one runs", core.Faults{Actions: neverStopSuperseded}).from(1),
		plant("old-spec-served", "a task of an old template is replaced", core.Faults{World: ignoreTemplate}).from(20),
		plant("no-start-timeout", "a task that does not start in time has failed",
			core.Faults{World: noStartTimeout, Local: noStartTimeoutLocal}).from(15),
		plant("unwanted-stay", "tasks that nobody wants are stopped", core.Faults{Actions: keepUnwanted}).from(13),
		{Name: "tag-decides", Rule: "all tasks run the image that the registry had when their job was written", Written: unpinned},
	},
})
