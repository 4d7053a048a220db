package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// This script changes a few jobs of all kinds again and again, also to versions that crash, while nodes fail,
// drain and get other labels. No disk is lost.
var _ = register(Script{
	Name: "all-kinds-of-jobs",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.promises = promises{noCrashes: rng.IntN(2) == 0}
		p.addWrite(at-time.Second, rng.IntN(p.Nodes), "secret", "pin", 1)
		names := []string{}
		for _, i := range rng.Perm(len(mixedNames))[:3] {
			names = append(names, mixedNames[i])
			p.addWrite(at, rng.IntN(p.Nodes), "submit", mixedNames[i], 1+rng.IntN(2))
		}
		words := strings.Fields("put put spoil spoil scale scale stop restart restart remove submit submit secret halt proceed proceed")
		menu := slices.DeleteFunc(slices.Concat(gentleSteps, faults, strings.Fields("drain drain zone zone upgrade")),
			func(do string) bool {
				return slices.Contains([]string{"wipe", "copy", "restore", "ambush", "leave"}, do)
			})
		for at += 3 * time.Second; at < chaosEnds-3*time.Second; at += time.Duration(rng.ExpFloat64() * float64(2*time.Second)) {
			if rng.IntN(2) == 0 {
				do := menu[rng.IntN(len(menu))]
				if do == "zone" {
					do = []string{"zone eu", "zone us"}[rng.IntN(2)]
				}
				p.Steps = append(p.Steps, p.fault(rng, at, do))
				continue
			}
			job := names[rng.IntN(len(names))]
			do := words[rng.IntN(len(words))]
			switch {
			case do == "secret":
				job = "pin"
			case do == "spoil" && batch(job):
				continue
			}
			p.addWrite(at, rng.IntN(p.Nodes), do, job, 1+rng.IntN(2))
		}
		for n := range p.Nodes {
			p.add(chaosEnds-2*time.Second, n, "boot", 0)
			p.add(chaosEnds-1500*time.Millisecond, n, "zone eu", 0)
		}
		for i, job := range names {
			for n := range p.Nodes { // at each node, since some may be down
				p.addWrite(chaosEnds+14*time.Second+time.Duration(10*i+100*n)*time.Millisecond, n, "mend", job, 0)
			}
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"mend": func(s *Sim, h *host, st Step) { s.repairJob(h, st) },
	},
})
