package trace

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"golang.org/x/perf/benchmath"

	"github.com/exitae337/orchestergo/bidding"
)

// An Estimate is the median of some runs, with its 95% confidence interval. Fewer than six runs give no interval.
type Estimate struct {
	Median float64  `json:"median"`
	Low    *float64 `json:"low"`
	High   *float64 `json:"high"`
}

// ShareEstimate estimates the fields of a [Share].
type ShareEstimate struct {
	FirstRefusal Estimate `json:"first_refusal"`
	Saturated    Estimate `json:"saturated"`
}

// A Summary estimates the fields of a [Result] from several runs.
type Summary struct {
	Rule         string                   `json:"rule"`
	Weights      bidding.Weights          `json:"weights,omitempty"`
	Runs         int                      `json:"runs"`
	Allocated    map[string]ShareEstimate `json:"allocated"`
	ServicesLost Estimate                 `json:"services_lost"`
	Results      []Result                 `json:"results"` // one for each run, in the same order for all rules
}

// Repeat calls [Place] several times, each time with another seed and another order of the tasks. Both follow from cfg.Seed alone, so
// all rules and weights face the same orders.
func Repeat(ctx context.Context, nodes []Node, tasks []Task, rule string, cfg Config, runs int) (Summary, error) {
	rng := rand.New(rand.NewPCG(cfg.Seed, 3))
	order := slices.Clone(tasks)
	results := make([]Result, runs)
	for run := range results {
		if err := ctx.Err(); err != nil {
			return Summary{}, err
		}
		rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		cfg.Seed = rng.Uint64()
		results[run] = Place(nodes, order, rule, cfg)
	}

	s := Summary{Rule: rule, Weights: cfg.Weights, Runs: runs, Allocated: map[string]ShareEstimate{}, Results: results}
	s.ServicesLost = estimate(results, func(r Result) float64 { return float64(r.ServicesLost) })
	for _, resource := range []string{"cpu", "memory"} {
		s.Allocated[resource] = ShareEstimate{
			FirstRefusal: estimate(results, func(r Result) float64 { return r.Allocated[resource].FirstRefusal }),
			Saturated:    estimate(results, func(r Result) float64 { return r.Allocated[resource].Saturated }),
		}
	}
	return s, nil
}

// estimate sums up one value of each result, with the same statistics as the reports of scenarios.
func estimate(results []Result, value func(Result) float64) Estimate {
	values := make([]float64, len(results))
	for i, r := range results {
		values[i] = value(r)
	}

	sum := benchmath.AssumeNothing.Summary(benchmath.NewSample(values, &benchmath.DefaultThresholds), 0.95)
	median := math.Round(1e5*sum.Center) / 1e5 // interpolation leaves noise in the last digits
	if math.IsInf(sum.Lo, 0) || math.IsInf(sum.Hi, 0) {
		return Estimate{Median: median}
	}
	return Estimate{Median: median, Low: &sum.Lo, High: &sum.Hi}
}
