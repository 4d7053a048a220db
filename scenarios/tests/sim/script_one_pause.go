package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script pauses one node or cuts it off, for about as long as one of the timeouts. No original task may stop, on any node.
// The jobs are healthy, and have neither priorities nor leases, so a completed replacement is the only exception.
var _ = register(Script{
	Name: "one-pause",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 2 + rng.IntN(5)
		jobs := []string{"web", jobPublished, jobStopFirst, "batchlong", "once", "patient", "freeze", "data", jobAnonymous}
		rng.Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
		for _, job := range jobs[:3] {
			p.addWrite(at, 0, "submit", job, 1+rng.IntN(p.Nodes))
		}
		at = p.keepOriginalsFrom(at + 12*time.Second)

		timeout := pauseTimeouts[rng.IntN(len(pauseTimeouts))]
		length := timeout - time.Second + time.Duration(rng.Int64N(int64(2*time.Second)))
		kinds := [][]string{{"pause"}, {"isolate"}, {"pause", "isolate"}}
		p.interrupt(rng, at, rng.IntN(p.Nodes), length, kinds[rng.IntN(len(kinds))]...)
	},
	steps: map[string]func(*Sim, *host, Step){"originals": noteOriginals},
	share: 4,
})

// pauseTimeouts are the lengths of a pause at which some node's reaction changes.
var pauseTimeouts = []time.Duration{
	silentAfter,                 // spares start
	silentAfter + 3*time.Second, // the spares count as settled
	detection,                   // the node is declared dead, and its own view becomes stale
	detection + 5*time.Second,   // its records count as signs of life, and lower ranks step in
	keepalive,                   // its connections close
	detection + 10*time.Second,  // signs of life expire
	detection + 20*time.Second,  // the job "patient" fails over
	30 * time.Second,            // replacements are no longer attributed to the outage
	40 * time.Second,            // a start counts as stuck
	time.Minute,                 // spares are no longer new
}

// keepOriginalsFrom promises that no node stops the tasks that run at the given time, and turns off all random faults. It returns when
// the first scripted fault may begin.
func (p *Plan) keepOriginalsFrom(at time.Duration) time.Duration {
	p.noise = noise{}
	p.noLies = true
	p.promises = promises{noCrashes: true}
	p.add(at, 0, "originals", 0)
	return at + time.Second
}

// interrupt applies the faults to a host for the given length of time, and extends the chaos until they are over.
//
// Simulated gossip informs all nodes at once, but real nodes disagree for a moment. So near the time of the verdict or after it, some
// nodes take the host for dead while its records already arrive, and the host does the same to some of them.
func (p *Plan) interrupt(rng *rand.Rand, at time.Duration, host int, length time.Duration, faults ...string) {
	const disagreement = 2 * time.Second
	for _, fault := range faults {
		p.add(at, host, fault, length)
	}
	end := at + length
	p.overtime = max(p.overtime, end+disagreement-chaosEnds)
	if length < detection-time.Second {
		return
	}

	for other := range p.Nodes {
		for _, pair := range [][2]int{{other, host}, {host, other}} {
			if other != host && rng.IntN(2) == 0 {
				lasts := time.Duration(rng.Int64N(int64(disagreement)))
				p.Steps = append(p.Steps, Step{At: end, Do: "err", Host: pair[0], Peer: pair[1], For: lasts})
			}
		}
	}
}

// noteOriginals marks the running containers of all hosts, except for replicas that are due to be spread.
func noteOriginals(s *Sim, _ *host, _ Step) {
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			mayMove := !batch(c.Labels.Job) && s.maySpread(h, c.Labels.Job)
			s.originals[c.ID] = c.State == runtime.Running && !mayMove
		}
	}
}

// checkOriginalStays checks that a container which noteOriginals has marked has exited by itself, or that its replacement has completed.
func (s *Sim) checkOriginalStays(h *host, c *runtime.Container) {
	_, completed := s.completed[slotOf(c.Labels)]
	if s.originals[c.ID] && h.engine.ending[c.ID] && !completed {
		s.violate("original", "%s has stopped the original of %s", h.name, c.Labels.Task())
	}
}
