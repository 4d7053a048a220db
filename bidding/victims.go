package bidding

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Victim is a task that a node could stop to free capacity, together with the sidecars that share its network.
type Victim struct {
	Tasks    []Claim
	Priority int  // the highest priority among the tasks
	HasData  bool // one of the tasks has data on the node, so it cannot run elsewhere
	Stopping bool // the tasks are being stopped already, so their capacity costs nothing
	IsLast   bool // a service would be left without a task
	Repeats  int  // how often one of the tasks has been preempted recently
}

// TotalReserved returns the total resources that the victims have reserved.
func TotalReserved(victims ...Victim) (sum api.Resources) {
	for _, v := range victims {
		for _, t := range v.Tasks {
			sum = sum.Add(t.Resources)
		}
	}
	return sum
}

// compareLoss orders victims by the harm of stopping them, least harmful first. Tasks that are already stopping come first.
// Of the rest, tasks with data are avoided most, then higher priorities, the last task of a service, and repeat victims.
func compareLoss(v, w Victim) int {
	return cmp.Or(
		FalseFirst(w.Stopping, v.Stopping),
		FalseFirst(v.HasData, w.HasData),
		cmp.Compare(v.Priority, w.Priority),
		FalseFirst(v.IsLast, w.IsLast),
		cmp.Compare(v.Repeats, w.Repeats),
	)
}

// FalseFirst orders false before true.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// ChooseVictims picks the tasks to stop in order to free the missing resources. It picks the least harmful candidates, and
// none that is unnecessary. It returns false if stopping all of them would not be enough.
func ChooseVictims(shortage api.Resources, candidates []Victim) (chosen, rest []Victim, ok bool) {
	if !shortage.Fits(TotalReserved(candidates...)) {
		return nil, candidates, false
	}

	undecided := slices.Clone(candidates)
	slices.SortStableFunc(undecided, compareLoss)

	uncovered := shortage
	for len(undecided) > 0 {
		// Take from the costliest group only what all cheaper candidates together cannot free.
		cheaper, costliest := splitOffCostliest(undecided)
		beyondCheaper := uncovered.Sub(TotalReserved(cheaper...))
		needed, spared := smallestCover(beyondCheaper, costliest)

		chosen = append(chosen, needed...)
		rest = append(rest, spared...)
		uncovered = uncovered.Sub(TotalReserved(needed...))
		undecided = cheaper
	}
	return chosen, rest, true
}

// splitOffCostliest splits a list that is sorted by [compareLoss] before its last group of equally costly victims.
func splitOffCostliest(sorted []Victim) (cheaper, costliest []Victim) {
	last := sorted[len(sorted)-1]
	groupStart, _ := slices.BinarySearchFunc(sorted, last, compareLoss)
	return sorted[:groupStart], sorted[groupStart:]
}

// smallestCover greedily picks a small set of victims that covers the shortage, and also returns the rest. The caller must ensure that all
// victims together cover it.
func smallestCover(shortage api.Resources, victims []Victim) (chosen, rest []Victim) {
	rest = slices.Clone(victims)

	var freed api.Resources
	for !shortage.Fits(freed) {
		best := bestVictimIndex(shortage.Sub(freed), rest)
		chosen = append(chosen, rest[best])
		freed = freed.Add(TotalReserved(rest[best]))
		rest = slices.Delete(rest, best, best+1)
	}

	// With two resources, later picks can make an earlier pick unnecessary.
	for i, c := range slices.Backward(chosen) {
		freedByOthers := freed.Sub(TotalReserved(c))
		if shortage.Fits(freedByOthers) {
			freed = freedByOthers
			rest = append(rest, c)
			chosen = slices.Delete(chosen, i, i+1)
		}
	}
	return chosen, rest
}

// bestVictimIndex finds the victim that covers most of the shortage. Ties go to the smallest, and then to the first.
func bestVictimIndex(shortage api.Resources, victims []Victim) int {
	best := 0
	for i, victim := range victims {
		if compareFreed(shortage, TotalReserved(victim), TotalReserved(victims[best])) < 0 {
			best = i
		}
	}
	return best
}

// compareFreed orders two amounts of freed resources. The one that covers more of the shortage comes first, and the smaller one wins a
// tie.
func compareFreed(shortage, a, b api.Resources) int {
	return cmp.Or(
		cmp.Compare(CoveredFraction(shortage, b), CoveredFraction(shortage, a)),
		cmp.Compare(a.Memory, b.Memory),
		cmp.Compare(a.CPUs, b.CPUs),
	)
}

// CoveredFraction returns the fraction of the needed resources that is available. It is the mean of the fractions for CPU and memory, each
// capped at 1.
func CoveredFraction(need, available api.Resources) float64 {
	cpus := coveredShare(float64(need.CPUs), float64(available.CPUs))
	memory := coveredShare(float64(need.Memory), float64(available.Memory))
	return (cpus + memory) / 2
}

// coveredShare returns available/need, capped at 1. It returns 1 if nothing is needed.
func coveredShare(need, available float64) float64 {
	if need <= 0 {
		return 1
	}
	return min(1, available/need)
}
