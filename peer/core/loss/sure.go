package loss

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file determines the outcomes that hold regardless of the order in which tasks are placed.

// decideByCapacity decides the outcome of each displaced task that is still undecided, which at this point depends on capacity. A task
// stays down if it fits in no placement order, and moves if it fits in every order. Otherwise it competes with the other tasks.
func (f *forecast) decideByCapacity() {
	undecided := filter(f.seekers, (*displacedTask).isUndecided)
	noTask := func(*task) bool { return false }

	// Rivals are the displaced tasks that could fit somewhere. The planted bug, which only the simulator sets, ignores them.
	rivals := filter(undecided, func(s *displacedTask) bool { return s.mayFit(noTask) && f.Bug != planted.ForeseesNoRivals })

	// A rival that is not certain to find free capacity may preempt other tasks.
	preemptors := filter(rivals, func(s *displacedTask) bool { return !s.surelyFits(rivals, noTask) })
	mayBePreempted := func(t *task) bool {
		return slices.ContainsFunc(preemptors, func(s *displacedTask) bool { return s.mayPreempt(t) })
	}

	for _, s := range undecided {
		need := fmt.Sprintf("%s cpus and %s", s.need.CPUs, s.need.Memory)
		switch {
		case !s.mayFit(mayBePreempted):
			// The task does not fit even after preemptions by other tasks, which can free more capacity than those tasks need.
			s.setOutcome(api.FateDown, api.LackRoom, reason.New(reason.LossNoCapacity, need))
		case s.lacks != "":
			// The task could fit, but found no capacity in the simulation of the likely order.
			s.setOutcome(api.FateCompetes, s.lacks, reason.New(reason.LossLikelyWaits, need))
		case mayBePreempted(s.task) || !s.surelyFits(rivals, s.mayPreempt):
			s.setOutcome(api.FateCompetes, "", reason.New(reason.LossLikelyRuns, need))
		case f.whyUncertain(s) != nil:
			s.setOutcome(api.FateUnknown, "", f.whyUncertain(s))
		case slices.Contains(preemptors, s):
			s.setOutcome(api.FateMoves, "", f.withData(s, reason.New(reason.LossPreempts)))
		default:
			s.setOutcome(api.FateMoves, "", f.withData(s, reason.New(reason.LossMoves)))
		}
	}
}

// withData extends the reason with the effects of a move on the task's data: a failover to a copy, and any anonymous volumes that are left
// behind.
func (f *forecast) withData(s *displacedTask, why *reason.Reason) *reason.Reason {
	if s.failsOver {
		why = reason.New(reason.LossFailsOver, why)
	}

	paths := s.AnonymousPaths()
	if set := f.AnonymousOf(s.job, s.Key); set != nil {
		paths = set.Paths()
	}
	if len(paths) > 0 {
		why = reason.New(reason.LossLeavesData, why, reason.List(paths))
	}
	return why
}

// mayFit reports whether the task fits on some candidate node in the best case. It assumes that the node is rid of its batch tasks, the
// tasks that this task may preempt, and the tasks that match the predicate.
func (s *displacedTask) mayFit(isRemoved func(*task) bool) bool {
	return slices.ContainsFunc(s.takers, func(n *node) bool {
		return s.need.Fits(n.freeWithout(func(t *task) bool { return t.isBatch() || s.mayPreempt(t) || isRemoved(t) }))
	})
}

// surelyFits reports whether the task finds capacity no matter where the other displaced tasks are placed. Tasks that match the yields
// predicate are assumed to give up their capacity. The task is safe if blocking all of its candidate nodes would take more rivals than
// exist. This test is conservative, so it may return false even though every order works.
func (s *displacedTask) surelyFits(displaced []*displacedTask, yields func(*task) bool) bool {
	others := filter(displaced, func(other *displacedTask) bool { return other != s })
	rivals := filter(others, func(other *displacedTask) bool { return !yields(other.task) })
	worst := worstSums(rivals)

	// For each candidate node, count how many of the largest rivals it takes to leave too little capacity.
	var rivalsToBlock []int
	for _, n := range s.takers {
		free := n.freeWithout(yields)
		count := 0
		for count < len(worst) && worst[count].Add(s.need).Fits(free) {
			count++
		}
		rivalsToBlock = append(rivalsToBlock, count)
	}

	// A task with a conflicting port or per-node limit can block a node alone. Assume that it blocks one of the hardest to fill.
	slices.Sort(rivalsToBlock)
	blocked := len(filter(others, s.isExcludedBy))
	if blocked >= len(rivalsToBlock) {
		return false
	}

	// Another task of the group may choose the node, so every candidate must be safe.
	if s.group != "" {
		return blocked == 0 && rivalsToBlock[0] > len(rivals)
	}

	total := 0
	for _, count := range rivalsToBlock[:len(rivalsToBlock)-blocked] {
		total += count
	}
	return total > len(rivals)
}

// isExcludedBy reports whether placing the other task on a node may keep this task off that node regardless of capacity, because of a host
// port conflict or the job's per-node limit.
func (s *displacedTask) isExcludedBy(other *displacedTask) bool {
	return s.sharesPort(other.task) || s.job.Spec.MaxPerNode > 0 && s.Key.Job == other.Key.Job
}

// worstSums returns upper bounds on the rivals' combined reservations. Element i is the most that any i rivals can reserve together, with
// CPU and memory maximized independently.
func worstSums(rivals []*displacedTask) []api.Resources {
	var cpus []api.CPUs
	var memory []api.Bytes
	for _, s := range rivals {
		cpus = append(cpus, s.need.CPUs)
		memory = append(memory, s.need.Memory)
	}
	slices.Sort(cpus)
	slices.Sort(memory)

	sums := []api.Resources{{}}
	for i := range slices.Backward(rivals) {
		sums = append(sums, sums[len(sums)-1].Add(api.Resources{CPUs: cpus[i], Memory: memory[i]}))
	}
	return sums
}
