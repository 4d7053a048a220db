package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// jobFailing is a batch job whose tasks always fail. It has the default number of attempts.
const (
	jobFailing      = "batch-failing"
	failingAttempts = 3
)

// This script runs batch tasks that always fail, and may drain or restart the node of one. Each task
// must get all of its attempts, and then stay failed.
var _ = register(Script{
	Name: "max-attempts",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobFailing, 1+rng.IntN(2))
		if do := []string{"", "drain", "outage"}[rng.IntN(3)]; do != "" {
			p.addOf(at+time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), "owner", jobFailing, do, 8*time.Second)
		}
	},
})

// checkAttempts counts a failure of a task of jobFailing, and checks it against the limit.
func (s *Sim) checkAttempts(h *host, c *runtime.Container) {
	if c.Labels.Job != jobFailing || c.ExitCode != 1 || c.Interrupted {
		return
	}

	// A node that dies or is drained just after an exit may not have recorded it.
	const unrecorded = 1

	slot := slotOf(c.Labels)
	s.failedRuns[slot]++
	if s.failedRuns[slot] > failingAttempts+unrecorded {
		s.violate("again", "%s has run %s, which had used up its attempts", h.name, c.Labels.Task())
	}
}

// usedAllAttempts reports whether a task was given up after it had really failed as often as allowed.
func (s *Sim) usedAllAttempts(task *record.Assignment) bool {
	return task != nil && task.RanOutOfAttempts() && s.failedRuns[slotName(task.Key)] >= failingAttempts
}
