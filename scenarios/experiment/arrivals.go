package experiment

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An Arrival is one job of an arrive step.
type Arrival struct {
	Job   string
	After time.Duration // since the step began
}

// Arrivals draws the jobs of one of the case's arrive steps, as a Poisson process. It takes the same amount from r whatever the rate, so
// later steps draw the same nodes at each rate.
func (c Case) Arrivals(s Step, r *rand.Rand) []Arrival {
	gaps := rand.New(rand.NewPCG(r.Uint64(), r.Uint64()))
	rate := c.arrivalRate(s)

	var all []Arrival
	var after time.Duration
	for s.Count == 0 || len(all) < s.Count {
		after += time.Duration(gaps.ExpFloat64() / rate * float64(time.Second))
		if s.Count == 0 && after > s.For {
			break
		}
		all = append(all, Arrival{arrivalName(s.Job, len(all)+1), after})
	}
	return all
}

func arrivalName(name string, number int) string { return name + "-" + strconv.Itoa(number) }

// IsArrivalOf reports whether an arrive step with the given name would submit job.
func IsArrivalOf(job, name string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(job, name+"-"))
	return err == nil && number > 0 && job == arrivalName(name, number)
}

// StepOf returns the first step that submits a job, and whether there is one.
func (c Case) StepOf(job string) (Step, bool) {
	i := slices.IndexFunc(c.Steps, func(s Step) bool {
		return s.Do == "run" && s.Job == job || s.Do == "arrive" && IsArrivalOf(job, s.Job)
	})
	if i < 0 {
		return Step{}, false
	}
	return c.Steps[i], true
}

// arrivalRate returns the jobs per second of an arrive step. At a load of 1, they bring as much work as the initial nodes can do.
func (c Case) arrivalRate(s Step) float64 {
	if s.Load == 0 {
		return s.PerSecond
	}

	job := s.NewJob(Sandbox{})
	atOnce := int64(0)
	for _, m := range c.Machines()[:c.Nodes] {
		if m.Suits(job) {
			atOnce += min(int64(m.Size.CPUs/max(1, job.Resources.CPUs)), int64(m.Size.Memory/max(1, job.Resources.Memory)))
		}
	}
	return s.Load * float64(atOnce) / (float64(job.Replicas) * s.Duration.Seconds())
}

// checkArrivals returns an error if an arrive step submits more or fewer jobs than a lab can measure.
func (c Case) checkArrivals(s Step) error {
	rate := c.arrivalRate(s)
	jobs := max(float64(s.Count), rate*s.For.Seconds())
	switch {
	case rate == 0:
		return errors.New("load refers to the initial nodes, and none of them can run the job: use rate")
	case rate > maxRate:
		return fmt.Errorf("the load means %.0f jobs per second, but the limit is %d: raise cpus or duration", rate, maxRate)
	case jobs*float64(s.Replicas) > maxReplicas:
		return fmt.Errorf("about %.0f tasks would arrive, but the limit is %d", jobs*float64(s.Replicas), maxReplicas)
	case jobs < 1:
		return fmt.Errorf("on average, only %.2g jobs would arrive in %s: raise the rate or the time", jobs, s.For)
	case jobs/rate > maxDuration.Seconds()+1:
		return errors.New("the jobs would take more than 24h to arrive")
	}
	return nil
}
