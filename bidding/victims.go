package bidding

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A Victim is what a node could stop to make room: one task, with the sidecars that use its network.
type Victim struct {
	Tasks    []Claim
	Priority int  // the highest of the tasks
	HasData  bool // one of the tasks has data on the node, so it cannot run elsewhere
	Leaving  bool // the tasks are being stopped already, so their room costs nothing
	IsLast   bool // a service would be left without a task
	Repeats  int  // how often one of the tasks has been preempted lately
}

// RoomOf returns what the victims have reserved.
func RoomOf(victims ...Victim) (sum api.Resources) {
	for _, v := range victims {
		for _, t := range v.Tasks {
			sum = sum.Add(t.Resources)
		}
	}
	return sum
}

// compareLoss is negative if a node would rather stop v than w.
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

// ChooseVictims splits the candidates into the victims to stop in order to free lack, and the rest. It returns false if stopping all
// candidates would not be enough.
//
// A task with data is chosen only for what those without cannot free. Likewise, a higher priority comes after the lower ones, a service's
// last task after the others, and a task that was preempted lately after those that were not. Among equals it takes those that free most
// of what lacks, then the smallest, then the first. None of the chosen could be spared.
func ChooseVictims(lack api.Resources, candidates []Victim) (chosen, rest []Victim, ok bool) {
	if !lack.Fits(RoomOf(candidates...)) {
		return nil, candidates, false
	}

	left := slices.SortedStableFunc(slices.Values(candidates), compareLoss)
	for len(left) > 0 {
		at, _ := slices.BinarySearchFunc(left, left[len(left)-1], compareLoss)
		cheaper, equals := left[:at], left[at:]
		some, spared := fewest(lack.Sub(RoomOf(cheaper...)), equals)
		chosen = append(chosen, some...)
		rest = append(rest, spared...)
		lack = lack.Sub(RoomOf(some...))
		left = cheaper
	}
	return chosen, rest, true
}

// fewest greedily picks a small set of victims that frees lack, and also returns the rest. All victims together must free lack.
func fewest(lack api.Resources, victims []Victim) (chosen, rest []Victim) {
	rest = slices.Clone(victims)
	for !lack.Fits(api.Resources{}) {
		best := 0
		for i := range rest {
			if compareYield(lack, RoomOf(rest[i]), RoomOf(rest[best])) < 0 {
				best = i
			}
		}
		chosen = append(chosen, rest[best])
		lack = lack.Sub(RoomOf(rest[best]))
		rest = slices.Delete(rest, best, best+1)
	}

	for i := len(chosen) - 1; i >= 0; i-- { // with two resources, later choices can make an earlier one needless
		if without := lack.Add(RoomOf(chosen[i])); without.Fits(api.Resources{}) {
			lack = without
			rest = append(rest, chosen[i])
			chosen = slices.Delete(chosen, i, i+1)
		}
	}
	return chosen, rest
}

// compareYield is negative if a frees more of lack than b, or as much and is smaller.
func compareYield(lack, a, b api.Resources) int {
	return cmp.Or(cmp.Compare(Covered(lack, b), Covered(lack, a)), cmp.Compare(a.Memory, b.Memory), cmp.Compare(a.CPUs, b.CPUs))
}

// Covered returns which part of need is in room: the mean for CPUs and memory, each at most 1.
func Covered(need, room api.Resources) float64 {
	part := func(need, has float64) float64 {
		if need <= 0 {
			return 1
		}
		return min(1, has/need)
	}
	return (part(float64(need.CPUs), float64(room.CPUs)) + part(float64(need.Memory), float64(room.Memory))) / 2
}
