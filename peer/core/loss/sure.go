package loss

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file says what holds for every order in which the tasks are placed.

// judgeRoom settles the fates that are open, which depend on room alone.
func (f *forecast) judgeRoom() {
	open := filter(f.seekers, (*seeker).isOpen)
	nobody := func(*task) bool { return false }
	rivals := filter(open, func(s *seeker) bool { return s.mayFit(nobody) && f.Bug != planted.ForeseesNoRivals })
	pressed := filter(rivals, func(s *seeker) bool { return !s.surelyFits(rivals, nobody) }) // these may have to stop others
	threatened := func(t *task) bool { return slices.ContainsFunc(pressed, func(s *seeker) bool { return s.mayStop(t) }) }

	for _, s := range open {
		need := fmt.Sprintf("%s cpus and %s", s.need.CPUs, s.need.Memory)
		switch {
		case !s.mayFit(threatened): // a task that is stopped for another may leave more room than that one takes
			s.settle(api.FateDown, api.LackRoom, reason.New(reason.LossNoRoom, need))
		case s.lacks != "":
			s.settle(api.FateCompetes, s.lacks, reason.New(reason.LossLikelyWaits, need))
		case threatened(s.task) || !s.surelyFits(rivals, s.mayStop):
			s.settle(api.FateCompetes, "", reason.New(reason.LossLikelyRuns, need))
		case f.doubt(s) != nil:
			s.settle(api.FateUnknown, "", f.doubt(s))
		case slices.Contains(pressed, s):
			s.settle(api.FateMoves, "", f.withData(s, reason.New(reason.LossPreempts)))
		default:
			s.settle(api.FateMoves, "", f.withData(s, reason.New(reason.LossMoves)))
		}
	}
}

// withData adds to why what a move does to the data of s.
func (f *forecast) withData(s *seeker, why *reason.Reason) *reason.Reason {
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

// mayFit reports whether some taker has room for s without its batch tasks, those that s may stop, and those for which goes is true.
func (s *seeker) mayFit(goes func(*task) bool) bool {
	return slices.ContainsFunc(s.takers, func(n *node) bool {
		return s.need.Fits(n.roomWithout(func(t *task) bool { return t.isBatch() || s.mayStop(t) || goes(t) }))
	})
}

// surelyFits reports whether s finds room wherever the others of all go. Tasks for which yields is true take none from it. It counts how
// many rivals it takes at least to close each taker to s, and so may say no although every order works.
func (s *seeker) surelyFits(all []*seeker, yields func(*task) bool) bool {
	others := filter(all, func(other *seeker) bool { return other != s })
	rivals := filter(others, func(other *seeker) bool { return !yields(other.task) })
	worst := worstSums(rivals)

	var toClose []int
	for _, n := range s.takers {
		room := n.roomWithout(yields)
		count := 0
		for count < len(worst) && worst[count].Add(s.need).Fits(room) {
			count++
		}
		toClose = append(toClose, count)
	}

	slices.Sort(toClose)
	closed := len(filter(others, s.isExcludedBy)) // each of these may close a node alone
	if closed >= len(toClose) {
		return false
	}
	if s.group != "" { // another task may choose the node
		return closed == 0 && toClose[0] > len(rivals)
	}

	total := 0
	for _, count := range toClose[:len(toClose)-closed] {
		total += count
	}
	return total > len(rivals)
}

// isExcludedBy reports whether a node may refuse s because it has other, however much room there is.
func (s *seeker) isExcludedBy(other *seeker) bool {
	return s.sharesPort(other.task) || s.job.Spec.MaxPerNode > 0 && s.Key.Job == other.Key.Job
}

// worstSums returns the most that none, one, two and so on of the rivals reserve together.
func worstSums(rivals []*seeker) []api.Resources {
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
