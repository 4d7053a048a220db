package year

import "math/rand/v2"

// drawPool dedicates a machine for the middle of every sixth year, when it already has tasks and
// data. It has its own random numbers, so that the other steps of a seed stay the same.
func (y *year) drawPool(step uint64) {
	if y.seed%6 != 5 {
		return
	}

	machine := y.machines[rand.New(rand.NewPCG(y.seed, 1<<41)).IntN(len(y.machines))]
	switch step {
	case 5:
		y.do("orch node label %s orch:pool=gpu", machine)
	case 15:
		y.do("orch node label %s orch:pool-", machine)
	}
}
