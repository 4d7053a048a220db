package experiment_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// idealFor returns what the ideal queue makes of the arrivals of a case's first step, without faults.
func idealFor(c experiment.Case, arrivals []experiment.Arrival) []experiment.IdealOutcome {
	var changes []experiment.NodeChange
	for _, m := range c.Machines() {
		changes = append(changes, experiment.NodeChange{Node: m.Name, Up: true})
	}

	job := c.Steps[0].NewJob(sandbox)
	var tasks []experiment.IdealTask
	for _, a := range arrivals {
		tasks = append(tasks, experiment.IdealTask{Job: &job, Submitted: a.After.Seconds(), Duration: c.Steps[0].Duration.Seconds()})
	}
	return experiment.IdealQueue(c.Machines(), changes, tasks)
}

// One server with Poisson arrivals and a fixed duration d has the mean waiting time d·load / 2(1-load).
func TestIdealQueueAgreesWithTheory(t *testing.T) {
	f, err := experiment.Parse("f", "question: x\nnodes: 1\nsteps: [arrive: {name: a, load: 80%, jobs: 10000, duration: 5s, cpus: 3}]")
	testkit.Must(t, err)
	c, r := f.Cases()[0], seeded()

	var sum, count float64
	for range 20 {
		for _, outcome := range idealFor(c, c.Arrivals(c.Steps[0], r)) {
			sum += outcome.Waited
			count++
		}
	}
	if got, want := sum/count, 10.0; math.Abs(got-want) > 0.5 {
		t.Errorf("got a mean waiting time of %.2f s, want %v s", got, want)
	}
}

func TestArrivalsFollowTheSeed(t *testing.T) {
	f, err := parseSteps("arrive: {name: a, rate: 120/m, for: 1000s, duration: 1s}")
	testkit.Must(t, err)
	draw := func(seed uint64) []experiment.Arrival {
		return f.Cases()[0].Arrivals(f.Steps[0], rand.New(rand.NewPCG(seed, 1)))
	}

	if !slices.Equal(draw(1), draw(1)) || slices.Equal(draw(1), draw(2)) {
		t.Error("want the same arrivals for the same seed, and others for another")
	}
	if got := len(draw(1)); got < 1850 || got > 2150 {
		t.Errorf("got %d jobs, want about 2000", got)
	}
	if got := f.Steps[len(f.Steps)-1]; got.Is != "complete" {
		t.Errorf("got the last step %v, want a wait for the jobs", got)
	}
}

func TestIdealQueue(t *testing.T) {
	machines := []experiment.Machine{
		{Name: "n1", Size: api.Resources{CPUs: 2 * api.Core}},
		{Name: "n2", Size: api.Resources{CPUs: api.Core}, Labels: map[string]string{"zone": "b"}},
	}
	small := &api.Job{Resources: machines[1].Size}
	large := &api.Job{Resources: machines[0].Size}
	zoned := &api.Job{Resources: machines[1].Size, Constraints: []string{"node.labels.zone==b"}}
	up := func(node string, at float64) experiment.NodeChange {
		return experiment.NodeChange{At: at, Node: node, Up: true}
	}
	lost := experiment.NodeChange{At: 3, Node: "n1"}
	never := math.Inf(1)

	// The jobs arrive at 0, 1, 2 s and so on, and take 5 s.
	for name, tt := range map[string]struct {
		jobs    []*api.Job
		changes []experiment.NodeChange
		want    [][2]float64 // waited and responded
	}{
		"a small task passes": {[]*api.Job{large, large, small}, nil, [][2]float64{{0, 5}, {4, 9}, {0, 5}}},
		"constraints":         {[]*api.Job{zoned, zoned}, nil, [][2]float64{{0, 5}, {4, 9}}},
		"lost task is first":  {[]*api.Job{small, zoned, zoned}, []experiment.NodeChange{lost}, [][2]float64{{3, 11}, {0, 5}, {9, 14}}},
		"node returns":        {[]*api.Job{large}, []experiment.NodeChange{lost, up("n1", 4)}, [][2]float64{{1, 9}}},
		"no node is left":     {[]*api.Job{large}, []experiment.NodeChange{lost}, [][2]float64{{never, never}}},
		"agent restarts":      {[]*api.Job{large, large}, []experiment.NodeChange{up("n1", 2)}, [][2]float64{{0, 5}, {4, 9}}},
	} {
		var tasks []experiment.IdealTask
		for i, job := range tt.jobs {
			tasks = append(tasks, experiment.IdealTask{Job: job, Submitted: float64(i), Duration: 5})
		}
		changes := append([]experiment.NodeChange{up("n1", 0), up("n2", 0)}, tt.changes...)

		var got [][2]float64
		for _, outcome := range experiment.IdealQueue(machines, changes, tasks) {
			got = append(got, [2]float64{outcome.Waited, outcome.Responded})
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
