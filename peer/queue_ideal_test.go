package peer_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// Computing takes no virtual time, so the gap to the ideal is what the protocol's messages and timers cost.
func TestQueueIsCloseToACentralOne(t *testing.T) {
	f, err := experiment.Parse("test", "{question: x, nodes: 4, steps: [arrive: {name: work, load: 80%, jobs: 150, duration: 5s, cpus: 2}]}")
	testkit.Must(t, err)
	setup, step := f.Cases()[0], f.Steps[0]
	arrivals := setup.Arrivals(step, rand.New(rand.NewPCG(1, 1)))

	peertest.Test(t, peertest.Options{Nodes: setup.Nodes, Capacity: setup.Machines()[0].Size}, func(t *testing.T, c *peertest.Cluster) {
		batchTakes(c, map[string]time.Duration{step.Job: step.Duration})
		c.Net.SetDelay(100*time.Microsecond, 500*time.Microsecond)
		c.Pass(10 * time.Second)

		began := time.Now()
		submitted := map[string]time.Time{}
		var tasks []experiment.IdealTask
		for _, arrival := range arrivals {
			time.Sleep(arrival.After - time.Since(began))
			job := step.NewJob(experiment.Sandbox{})
			job.Name = arrival.Job
			submitted[job.Name] = time.Now()
			tasks = append(tasks, experiment.IdealTask{Job: &job, Submitted: time.Since(began).Seconds(), Duration: step.Duration.Seconds()})
			c.Submit(c.Nodes[0], job)
		}
		c.Pass(time.Minute)

		var responded, ideal float64
		for _, e := range c.History() {
			if e.Event == fake.Ended {
				responded += e.At.Sub(submitted[e.Labels.Job]).Seconds()
			}
		}
		var changes []experiment.NodeChange
		for _, m := range setup.Machines() {
			changes = append(changes, experiment.NodeChange{Node: m.Name, Up: true})
		}
		for _, outcome := range experiment.IdealQueue(setup.Machines(), changes, tasks) {
			ideal += outcome.Responded
		}

		c.WantStarts(began, len(tasks), "one for each job")
		t.Logf("mean response time %.3f s, ideal %.3f s", responded/float64(len(tasks)), ideal/float64(len(tasks)))
		if got := responded / ideal; got < 1 || got > 1.05 {
			t.Errorf("got %.3f times the ideal response time, want from 1 to 1.05", got)
		}
	})
}
