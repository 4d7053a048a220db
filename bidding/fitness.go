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

// balanceTerm names the term for how evenly a node's CPU and memory are reserved.
const balanceTerm = "balance"

// zoneTerm names the term for the job's other tasks in a node's zone.
const zoneTerm = "zone"

// siblingsTerm names the term for the job's other tasks on a node. With a weight of 0, the tasks do not stay apart either.
const siblingsTerm = "siblings"

// Weights of the terms that can also be predicted from the table.
const (
	fitWeight      = 2
	balanceWeight  = 1
	siblingsWeight = 2
	zoneWeight     = 1
)

// fitnessInput holds the inputs for scoring one more instance of a job on a node.
type fitnessInput struct {
	job          *api.Job
	weights      Weights
	capacity     api.Resources
	used         api.Resources // reserved resources, including the new instance
	unreserved   api.Bytes     // memory used beyond reservations, including by the new instance
	busyCPUs     api.CPUs      // as Use.CPUs
	siblings     int           // other instances of the job on the node, including those before this one in the bid
	zone         string
	zones        map[string]int // other instances of the job by zone, as in [Call]
	earlierInBid int            // instances before this one in the bid, which Call does not count
	hasImage     bool           // the node need not pull the image
	localVolumes int            // as Bidder.HasVolumes
	newVolumes   int            // as Bidder.NewVolumes
	gpus         int            // as Bidder.GPUs
	gpuTasks     int            // tasks that use GPUs, including the instances before this one in the bid
	starting     int
	maxStarts    int
	failures     int // how often the task has failed on the node recently
}

// terms returns the weighted parts of the score. Each value is in [0,1], and greater is better.
func (s *fitnessInput) terms() []api.Term {
	// spread is 0 for a job that packs its tasks onto few nodes, which turns off the terms that spread them.
	spread := s.spread()
	terms := []api.Term{
		{Name: fitTerm, Value: s.fit(), Weight: fitWeight},
		{Name: balanceTerm, Value: s.balance(), Weight: balanceWeight},
		{Name: siblingsTerm, Value: s.siblingsValue(), Weight: siblingsWeight * spread, Note: s.siblingsNote()},
		{Name: zoneTerm, Value: s.zoneValue(), Weight: zoneWeight * spread},
		s.imageTerm(),
		s.startTerm(),
		s.failuresTerm(),
	}

	// Strongly prefer a node that already has a volume that is new to the cluster: a user created it and wants its data.
	if s.newVolumes > 0 {
		localShare := float64(s.localVolumes) / float64(s.newVolumes)
		terms = append(terms, api.Term{Name: volumesTerm, Value: localShare, Weight: 10})
	}
	if !s.job.GPUs.IsZero() && s.gpus > 0 {
		availability := float64(s.gpus) / float64(s.gpus+s.gpuTasks)
		terms = append(terms, api.Term{Name: "gpus", Value: availability, Weight: 2 * spread})
	}

	for i, term := range terms {
		terms[i].Value = round4(term.Value)                    // so that thousands of values fit into one message
		terms[i].Weight = s.weights.of(term.Name, term.Weight) // experiments may override weights
	}
	return terms
}

// imageTerm returns a term that is 0 if the node has to pull the image, and 1 otherwise.
func (s *fitnessInput) imageTerm() api.Term {
	if s.hasImage || s.job.Image == "" {
		return api.Term{Name: "image", Value: 1, Weight: 1}
	}
	return api.Term{Name: "image", Value: 0, Weight: 1, Note: "must pull " + s.job.Image}
}

// startTerm returns a term that falls with each start in progress, because a busy node would start the task later.
func (s *fitnessInput) startTerm() api.Term {
	if s.starting <= 0 {
		return api.Term{Name: "start", Value: 1, Weight: 1}
	}
	return api.Term{
		Name:   "start",
		Value:  1 - fraction(float64(s.starting), float64(s.maxStarts)),
		Weight: 1,
		Note:   fmt.Sprintf("%d starting, limit %d", s.starting, s.maxStarts),
	}
}

// failuresTerm returns a term that falls with each recent failure of the task on the node.
func (s *fitnessInput) failuresTerm() api.Term {
	if s.failures <= 0 {
		return api.Term{Name: "failures", Value: 1, Weight: 1}
	}
	return api.Term{
		Name:   "failures",
		Value:  1 / (1 + float64(s.failures)),
		Weight: 1,
		Note:   fmt.Sprintf("failed here %d times recently", s.failures),
	}
}

// siblingsValue returns the score term "siblings", which falls with each instance of the job on the node.
func (s *fitnessInput) siblingsValue() float64 { return 1 / (1 + float64(max(0, s.siblings))) }

// siblingsNote explains the score term "siblings" to users. It returns "" if the node runs no instance of the job.
func (s *fitnessInput) siblingsNote() string {
	if s.siblings <= 0 {
		return ""
	}
	return fmt.Sprintf("already runs %d of the tasks of %s", s.siblings, s.job.Name)
}

// zoneValue returns the score term "zone", which is 1 for the zone with the fewest instances of the job and lower for
// other zones. Nodes without a zone label count as one zone.
func (s *fitnessInput) zoneValue() float64 {
	inOwnZone := max(0, s.zones[s.zone]) + s.earlierInBid

	fewest := inOwnZone
	for zone, instances := range s.zones {
		if zone != s.zone && instances < fewest {
			fewest = max(0, instances)
		}
	}
	return float64(1+fewest) / float64(1+inOwnZone)
}

// balance returns the score term "balance", which is 1 if equal shares of CPU and memory are reserved. A node that is
// full in one and empty in the other is wasted.
func (s *fitnessInput) balance() float64 {
	cpu, memory := s.shares()
	return 1 - math.Abs(cpu-memory)
}

// shares returns the fractions of the node's CPU and memory that are reserved once the instance is placed.
func (s *fitnessInput) shares() (cpu, memory float64) {
	cpu = fraction(float64(s.used.CPUs), float64(s.capacity.CPUs))
	memory = fraction(float64(s.used.Memory), float64(s.capacity.Memory))
	return cpu, memory
}

// fit returns the score term "fit": the free share of the scarcer resource, or its used share for a job that
// packs.
func (s *fitnessInput) fit() float64 {
	if s.job.Pack {
		return s.load()
	}
	return s.headroom()
}

// busyWeight is the fraction of its headroom that a node loses when its CPUs are saturated. With a higher value, memory would no
// longer rank nodes that are all saturated.
const busyWeight = 0.5

// headroom returns the free share of the scarcer resource, reduced for the CPUs that are busy without a reservation.
func (s *fitnessInput) headroom() float64 {
	free := 1 - s.load()
	if s.busyCPUs == 0 {
		return free
	}

	busyShare := fraction(float64(s.busyCPUs), float64(s.capacity.CPUs))
	return free * (1 - busyWeight*busyShare)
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

// volumeShare returns the fraction of the job's new volumes that already exist on the bidder. A volume is new if the cluster has no record
// of it.
func (b *Bid) volumeShare() float64 {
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
	if whole <= 0 {
		return 1
	}
	if part <= 0 {
		return 0
	}
	return min(1, part/whole)
}

func round4(v float64) float64 { return math.Round(v*1e4) / 1e4 }
