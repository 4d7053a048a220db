package bidding

import (
	"fmt"
	"math"

	"github.com/exitae337/orchestergo/api"
)

// volumesTerm names the score term for existing volumes. This term also takes precedence over all others when offers are ranked.
const volumesTerm = "volumes"

// fitTerm names the term for how full a node is.
const fitTerm = "fit"

// fitnessInput holds the inputs for scoring one more instance of a job on a node.
type fitnessInput struct {
	job        *api.Job
	weights    Weights
	capacity   api.Resources
	used       api.Resources // reserved resources, including the new instance
	unreserved api.Bytes     // memory used beyond reservations, including by the new instance
	busy       api.CPUs      // as Use.CPUs
	siblings   int           // other instances of the job on the node, including those before this one in the bid
	zone       string
	zones      map[string]int // other instances of the job by zone, as in [Call]
	inZone     int            // instances before this one in the bid, which Call does not count
	hasImage   bool           // the node need not pull the image
	volumes    [2]int         // Bidder.HasVolumes and Bidder.NewVolumes
	gpus       [2]int         // tasks that use GPUs, including the instances before this one in the bid, and Bidder.GPUs
	starting   int
	maxStarts  int
	failures   int // how often the task has failed on the node recently
}

// terms returns the parts of the score. Each is in [0,1], and greater is better. c and m
// are the shares of the node's CPU and memory that are reserved once the instance is in place,
// and u is m plus the share that is in use without a reservation:
//
//	fit       ×2  1 - max(c, u): the free share of the scarcer one, which spreads tasks,
//	              less up to half of that for CPUs that are busy without a reservation.
//	              max(c, u) for a job that packs.
//	balance   ×1  1 - |c - m|: a node that is full in one and empty in the other is wasted.
//	siblings  ×2  1 / (1 + instances of the job here). Not for a job that packs.
//	zone      ×1  (1 + instances in the zone that has fewest) / (1 + instances in this zone);
//	              1 if no zones are known. Not for a job that packs.
//	image     ×1  1 if the image need not be pulled, else 0.
//	start     ×1  1 - starts in progress / starts at once: a busy node would start this
//	              task later.
//	failures  ×1  1 / (1 + recent failures of the task here).
//
//	volumes   ×10 the share of the job's named volumes that are here. Only if the cluster does
//	              not know them yet: then somebody made them before, and wants their data.
//	gpus      ×2  GPUs / (GPUs + tasks that use them here). Only for a job that uses some.
//
// A job that packs wants few nodes, so the terms that spread it have no weight. Values are
// rounded to four decimals, so that thousands of them fit into one message.
func (s *fitnessInput) terms() []api.Term {
	cpu, memory := s.shares()
	spread := s.spread()
	image := 0.0
	if s.hasImage || s.job.Image == "" {
		image = 1
	}
	start := 1.0
	if s.starting > 0 {
		start -= fraction(float64(s.starting), float64(s.maxStarts))
	}

	terms := []api.Term{
		{Name: fitTerm, Value: s.fit(), Weight: 2},
		{Name: "balance", Value: 1 - math.Abs(cpu-memory), Weight: 1},
		{Name: "siblings", Value: s.siblingsTerm(), Weight: 2 * spread},
		{Name: "zone", Value: s.zoneTerm(), Weight: spread},
		{Name: "image", Value: image, Weight: 1},
		{Name: "start", Value: start, Weight: 1},
		{Name: "failures", Value: 1 / (1 + float64(max(0, s.failures))), Weight: 1},
	}
	s.addNotes(terms)

	if has, all := s.volumes[0], s.volumes[1]; all > 0 {
		terms = append(terms, api.Term{Name: volumesTerm, Value: float64(has) / float64(all), Weight: 10})
	}
	if using, all := s.gpus[0], s.gpus[1]; !s.job.GPUs.IsZero() && all > 0 {
		terms = append(terms, api.Term{Name: "gpus", Value: float64(all) / float64(all+using), Weight: 2 * spread})
	}

	for i := range terms {
		terms[i].Value = round4(terms[i].Value)
		terms[i].Weight = s.weights.of(terms[i].Name, terms[i].Weight)
	}
	return terms
}

// shares returns the fractions of the node's CPU and memory that are reserved once the instance is placed.
func (s *fitnessInput) shares() (cpu, memory float64) {
	return fraction(float64(s.used.CPUs), float64(s.capacity.CPUs)), fraction(float64(s.used.Memory), float64(s.capacity.Memory))
}

// fit returns the score term "fit": the free share of the scarcer resource, or its used share for a job that
// packs.
func (s *fitnessInput) fit() float64 {
	if s.job.Pack {
		return s.load()
	}
	return s.headroom()
}

// busyWeight is the fraction of its headroom that a node loses when its CPUs are saturated. A higher value would push two tasks of a
// service onto one node to avoid a busy one, and memory would no longer rank nodes that are all saturated.
const busyWeight = 0.5

// headroom returns the free share of the scarcer resource, reduced for the CPUs that are busy without a reservation.
func (s *fitnessInput) headroom() float64 {
	free := 1 - s.load()
	if s.busy == 0 {
		return free
	}
	return free * (1 - busyWeight*fraction(float64(s.busy), float64(s.capacity.CPUs)))
}

// load returns the used share of the scarcer resource.
func (s *fitnessInput) load() float64 {
	cpu, _ := s.shares()
	memory := fraction(float64(s.used.Memory+s.unreserved), float64(s.capacity.Memory))
	return max(cpu, memory)
}

// spread is 1 for a job whose tasks are to be spread, and 0 for one that packs.
func (s *fitnessInput) spread() float64 {
	if s.job.Pack {
		return 0
	}
	return 1
}

// siblingsTerm returns the score term "siblings", which falls with each instance of the job on the node.
func (s *fitnessInput) siblingsTerm() float64 { return 1 / (1 + float64(max(0, s.siblings))) }

// addNotes adds a note for users to those score terms whose value does not explain itself.
func (s *fitnessInput) addNotes(terms []api.Term) {
	if s.siblings > 0 {
		terms[2].Note = fmt.Sprintf("already runs %d of %s", s.siblings, s.job.Name)
	}
	if terms[4].Value == 0 {
		terms[4].Note = "must pull " + s.job.Image
	}
	if s.starting > 0 {
		terms[5].Note = fmt.Sprintf("%d starting, limit %d", s.starting, s.maxStarts)
	}
	if s.failures > 0 {
		terms[6].Note = fmt.Sprintf("failed here %d times recently", s.failures)
	}
}

// zoneTerm returns the score term "zone", which is 1 for the zone with the fewest instances of the job and lower for other zones. Nodes
// without a zone label count as one zone. If no node has the label, the term is always 1.
func (s *fitnessInput) zoneTerm() float64 {
	hasZones := s.zone != ""
	inOwnZone := max(0, s.zones[s.zone]) + s.inZone
	fewest := inOwnZone
	for zone, n := range s.zones {
		hasZones = hasZones || zone != ""
		if zone != s.zone {
			fewest = min(fewest, max(0, n))
		}
	}

	if !hasZones {
		return 1
	}
	return float64(1+fewest) / float64(1+inOwnZone)
}

// volumes returns the fraction of the job's new volumes that already exist on the bidder. A volume is new if the cluster has no record
// of it.
func (b *Bid) volumes() float64 {
	for _, t := range b.Terms {
		if t.Name == volumesTerm {
			return t.Value
		}
	}
	return 0
}

// score is the weighted mean of terms, rounded to four decimals.
func score(terms []api.Term) float64 {
	var sum, weight float64
	for _, t := range terms {
		sum += t.Value * t.Weight
		weight += t.Weight
	}
	if weight == 0 {
		return 0
	}
	return round4(sum / weight)
}

func valuesOf(terms []api.Term) []float64 {
	values := make([]float64, len(terms))
	for i, t := range terms {
		values[i] = t.Value
	}
	return values
}

// fraction returns part/whole, clamped to [0,1], and 1 if whole is not positive.
func fraction(part, whole float64) float64 {
	switch {
	case part <= 0 && whole > 0:
		return 0
	case whole <= 0:
		return 1
	}
	return min(1, part/whole)
}

func round4(v float64) float64 { return math.Round(v*1e4) / 1e4 }
