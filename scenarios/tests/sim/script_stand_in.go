package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script scales a service down to the task that has just lost its host, while all engines
// start containers slowly. The other task has to serve meanwhile.
var _ = register(Script{
	Name: "stand-in",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", 2)
		for i := range p.Nodes {
			p.add(at+8*time.Second, i, "slow", 20*time.Second)
		}
		p.addWrite(at+10*time.Second, 0, "losefirst", "web", 1)
	},
	steps: map[string]func(*Sim, *host, Step){"losefirst": loseFirstTask},
})

// loseFirstTask crashes the host of a job's task 0, scales the job down, and checks that it is served.
func loseFirstTask(s *Sim, _ *host, st Step) {
	hostOf := map[int]*host{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.State == runtime.Running && c.Labels.Job == st.Job {
				hostOf[c.Labels.Slot] = h
			}
		}
	}
	lost, survivor := hostOf[0], hostOf[1]
	if lost == nil || survivor == nil || lost == survivor {
		return
	}

	lost.crash()
	st.Do = "scale"
	s.after(12*time.Second, func() { s.doAt(survivor, st) })
	s.after(17*time.Second, func() { checkServed(s, survivor, st) })
	s.after(20*time.Second, lost.boot)
}
