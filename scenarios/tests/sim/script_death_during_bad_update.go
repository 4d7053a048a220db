package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script updates a job to a version that crashes, and then takes down a node with an old task.
// All slots have to run the old version again soon, although the job does not roll back.
var _ = register(Script{
	Name: "death-during-bad-update",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, checksHealth: true}
		p.Nodes = 4 + rng.IntN(3)
		replicas := 2 + rng.IntN(2)
		p.addWrite(at, 0, "submit", jobNoRollback, replicas)
		p.addWrite(at+10*time.Second, 0, "spoil", jobNoRollback, 0)

		at += 11*time.Second + time.Duration(rng.Int64N(int64(8*time.Second)))
		p.addOf(at, "owner", jobNoRollback, []string{"crash", "shutdown"}[rng.IntN(2)], 15*time.Second)
		p.addWrite(at+8*time.Second, 0, "served", jobNoRollback, replicas)
		p.addOf(at+20*time.Second, "coordinator", jobNoRollback, "repair", 0)
	},
	steps: map[string]func(*Sim, *host, Step){"shutdown": shutDown, "served": checkServed, "repair": (*Sim).repairJob},
})

// checkServed checks that st.N slots of the job have a running instance of a version that works.
func checkServed(s *Sim, _ *host, st Step) {
	served := map[int]bool{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			works := c.State == runtime.Running && !slices.Equal(s.commands[c.ID], crashingCommand)
			if works && c.Labels.Job == st.Job {
				served[c.Labels.Slot] = true
			}
		}
	}
	if len(served) < st.N {
		s.violate("unspared", "only %d of %d slots of %s are served", len(served), st.N, st.Job)
	}
}
