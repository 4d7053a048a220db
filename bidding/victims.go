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
	Leaving  bool // the tasks are being stopped already, so their capacity costs nothing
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

// compareLoss orders victims by the harm of stopping them, least harmful first.
func compareLoss(v, w Victim) int {
	return cmp.Or(
		FalseFirst(w.Leaving, v.Leaving),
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

// ChooseVictims selects the candidates to stop in order to cover a resource shortage, and also returns the remaining candidates. It
// returns false if stopping all of them would not be enough.
//
// Tasks with data is chosen only if tasks without data cannot cover the shortage. In the same way it avoids higher priorities, then
// the last task of a service, and then recently preempted tasks. Among equals it prefers the victim that covers most of the shortage,
// then the smallest, then the first. Every chosen victim is necessary.
func ChooseVictims(shortage api.Resources, candidates []Victim) (chosen, rest []Victim, ok bool) {
	if !shortage.Fits(TotalReserved(candidates...)) {
		return nil, candidates, false
	}

	// Go through groups of equal cost, costliest first. Take from each group only what all cheaper candidates together cannot free.
	remaining := slices.SortedStableFunc(slices.Values(candidates), compareLoss)
	for len(remaining) > 0 {
		at, _ := slices.BinarySearchFunc(remaining, remaining[len(remaining)-1], compareLoss)
		cheaper, costliest := remaining[:at], remaining[at:]
		needed, spared := smallestCover(shortage.Sub(TotalReserved(cheaper...)), costliest)
		chosen = append(chosen, needed...)
		rest = append(rest, spared...)
		shortage = shortage.Sub(TotalReserved(needed...))
		remaining = cheaper
	}
	return chosen, rest, true
}

// smallestCover greedily picks a small set of victims that covers the shortage, and also returns the rest. The caller must ensure that all
// victims together cover it.
func smallestCover(shortage api.Resources, victims []Victim) (chosen, rest []Victim) {
	rest = slices.Clone(victims)

	// Pick until neither resource is short.
	for !shortage.Fits(api.Resources{}) {
		best := 0
		for i := range rest {
			if compareFreed(shortage, TotalReserved(rest[i]), TotalReserved(rest[best])) < 0 {
				best = i
			}
		}
		chosen = append(chosen, rest[best])
		shortage = shortage.Sub(TotalReserved(rest[best]))
		rest = slices.Delete(rest, best, best+1)
	}

	// With two resources, later picks can make an earlier pick unnecessary.
	for i := len(chosen) - 1; i >= 0; i-- {
		if without := shortage.Add(TotalReserved(chosen[i])); without.Fits(api.Resources{}) {
			shortage = without
			rest = append(rest, chosen[i])
			chosen = slices.Delete(chosen, i, i+1)
		}
	}
	return chosen, rest
}

// compareFreed orders two amounts of freed resources. The one that covers more of the shortage comes first, and the smaller one wins a
// tie.
func compareFreed(shortage, a, b api.Resources) int {
	return cmp.Or(cmp.Compare(CoveredFraction(shortage, b), CoveredFraction(shortage, a)),
		cmp.Compare(a.Memory, b.Memory), cmp.Compare(a.CPUs, b.CPUs))
}

// CoveredFraction returns the fraction of the needed resources that is available. It is the mean of the fractions for CPU and memory, each
// capped at 1.
func CoveredFraction(need, available api.Resources) float64 {
	part := func(need, has float64) float64 {
		if need <= 0 {
			return 1
		}
		return min(1, has/need)
	}
	return (part(float64(need.CPUs), float64(available.CPUs)) + part(float64(need.Memory), float64(available.Memory))) / 2
}
