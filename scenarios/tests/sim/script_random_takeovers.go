package sim

import (
	"math/rand/v2"
	"time"
)

// This script mixes the faults that decide about takeovers. Hosts die in turn, each in a random way, and gossip may need half a minute for
// its verdicts. If only one is left, it must run the workers. Otherwise a minority then loses the rest in a random way, and must repeat
// none of their work.
var _ = register(Script{
	Name:  "random-takeovers",
	share: 16,
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.hasty, p.noLies = true, true
		p.lateVerdicts = time.Duration(rng.Int64N(int64(25 * time.Second)))
		workers := []string{"web", "api", "roll"}
		for _, job := range append(workers, "batchlong") {
			p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1)
		}

		survivors := 1
		if rng.IntN(3) > 0 {
			survivors = 3 + rng.IntN(p.Nodes-2)
		}
		at += 5 * time.Second
		for i := p.Nodes - 1; i >= survivors; i-- {
			at += drawDeathGap(rng)
			p.add(at, i, []string{"vanish", "vanish", "unplug", "crash"}[rng.IntN(4)], 0)
		}

		if survivors > 1 {
			p.cutOffMinority(rng, at+drawDeathGap(rng), survivors)
			return
		}
		at += detection + p.lateVerdicts + 15*time.Second
		for _, job := range workers {
			p.addWrite(at, 0, "expect", job, 1)
		}
		p.overtime = at
	},
	steps: map[string]func(*Sim, *host, Step){
		"vanish": func(s *Sim, h *host, _ Step) { s.vanish(h) },
		"unplug": func(s *Sim, h *host, _ Step) { s.unplug(h) },
		"detach": func(s *Sim, h *host, st Step) {
			s.cutLinks(Step{Do: "isolate", Host: h.index, For: st.For})
			h.detachedAt = s.now
		},
		"expect": expectRunning,
	},
})

// drawDeathGap draws the time between two deaths. The shortest one is the likeliest.
func drawDeathGap(rng *rand.Rand) time.Duration {
	return 5*time.Second + time.Duration(rng.IntN(2))*time.Duration(rng.Int64N(int64(15*time.Second)))
}

// cutOffMinority appends steps by which fewer than half of the first hosts lose the others, until the chaos ends.
func (p *Plan) cutOffMinority(rng *rand.Rand, at time.Duration, hosts int) {
	size := 1 + rng.IntN((hosts-1)/2)
	switch rng.IntN(4) {
	case 0: // they lose their subnet, and keep their carriers
		for i := range size {
			p.add(at, i, "detach", time.Hour)
		}
	case 1: // the others die at once
		for i := size; i < hosts; i++ {
			p.add(at, i, "vanish", 0)
		}
	case 2: // they lose one host after the other
		for lost := size; lost < hosts; lost++ {
			at += drawDeathGap(rng)
			for i := range size {
				p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: i, Peer: lost, For: time.Hour})
			}
		}
	case 3: // their links fail in any order
		for _, link := range rng.Perm(size * (hosts - size)) {
			at += time.Duration(rng.Int64N(int64(8 * time.Second)))
			p.Steps = append(p.Steps, Step{At: at, Do: "cut", Host: link % size, Peer: size + link/size, For: time.Hour})
		}
	}

	// Until a host has noticed the silence, it may finish the repair of an earlier death.
	p.overtime = at + p.lateVerdicts
	p.minority = minority{hosts: size, from: at + silentAfter + time.Second, until: chaosEnds + p.overtime}
}
