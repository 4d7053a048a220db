package sim

import (
	"math/rand/v2"
	"time"
)

// In this script, the host with the newest data from an earlier cluster takes two seconds for each search. While the task waits for a user
// to delete older data on another host, the slow host misses a search altogether. The task must still start on the newest data.
var _ = register(Script{
	Name: "slow-bidder",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, dataStay: true}

		order := rng.Perm(p.Nodes)
		outdated, slow := order[0], order[1]
		p.add(at, outdated, "leavedata", 0)
		p.add(at+time.Second, slow, "leavedata", 0)

		p.add(at+time.Second, slow, "delaybids", 2*time.Second)
		p.addWrite(at+5*time.Second, rng.IntN(p.Nodes), "submit", "vault", 1)
		p.add(at+10*time.Second, slow, "delaybids", time.Minute)
		p.add(at+35*time.Second, slow, "delaybids", 2*time.Second)
		p.add(at+45*time.Second, outdated, "deletedata", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"leavedata":  leaveData,
		"deletedata": deleteData,
		"delaybids":  func(_ *Sim, h *host, step Step) { h.bidDelay = step.For },
	},
})
