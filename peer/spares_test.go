package peer_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests cover spares after shutdowns, during updates, and for nodes whose links flap.

// website returns a job with one task and a domain.
func website() api.Job {
	job := peertest.Container("web", "web", 1)
	job.Domains = []api.Domain{{Name: "web.lan", Port: 80}}
	return job
}

// servedWithout is the condition that a node routes connections to that many tasks, none of which
// is on the victim.
func servedWithout(c *peertest.Cluster, victim *peertest.Node, want int) func() string {
	return peertest.Is(func() (ready int) {
		services, err := c.Rest(victim)[0].Agent.Services(c.T.Context())
		testkit.Must(c.T, err)
		for _, task := range services[0].Tasks {
			if task.Ready && task.Node != victim.ID {
				ready++
			}
		}
		return ready
	}, want)
}

func TestShutdownStartsSpares(t *testing.T) {
	for name, shutDown := range map[string]func(*peertest.Cluster, *peertest.Node){
		"the host stops answering": func(c *peertest.Cluster, victim *peertest.Node) {
			victim.Stop()
			c.NoStarts(20*time.Second, "while only the agent is down")
			c.Split([]*peertest.Node{victim})
		},
		"the agent announces it": func(c *peertest.Cluster, victim *peertest.Node) {
			victim.Configure = func(cfg *peer.Config) { cfg.HostStops = func() bool { return true } }
			victim.Stop()
			victim.Start()
			c.NoStarts(20*time.Second, "after a restart of the agent")
			victim.Stop()
		},
	} {
		t.Run(name+"/site", func(t *testing.T) {
			withVictim(t, website(), func(t *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				shutDown(c, victim)
				t.Log("served after", c.Within(3*time.Second, "the site is served", servedWithout(c, victim, 1)))
				c.NoStarts(2*time.Minute, "once the spare runs")
			})
		})
		t.Run(name+"/lone worker", func(t *testing.T) {
			withVictim(t, peertest.Container("web", "web", 1), func(_ *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				shutDown(c, victim)
				c.NoStarts(30*time.Second, "while the node may return")
			})
		})
	}
}

func TestPowerCutDuringBadUpdate(t *testing.T) {
	for _, tt := range []struct{ replicas, lostSlot int }{{1, 0}, {2, 0}, {2, 1}} {
		job := website()
		job.Replicas = tt.replicas
		job.StartTimeout = api.Duration(time.Minute)
		t.Run(fmt.Sprintf("task %d of %d", tt.lostSlot, tt.replicas), func(t *testing.T) {
			withVictim(t, job, func(t *testing.T, c *peertest.Cluster, _ *peertest.Node) {
				victim := c.OwnerOf(fmt.Sprint("web.", tt.lostSlot))
				c.Play(func(s runtime.Spec) fake.Behaviour {
					if s.Image == "deaf" {
						return fake.Behaviour{Listens: []uint16{}}
					}
					return fake.Behaviour{Listens: []uint16{80}}
				})
				job.Image = "deaf"
				c.Put(c.Nodes[0], job, api.WriteOptions{})
				c.Pass(10 * time.Second)

				c.Split([]*peertest.Node{victim})
				c.Crash(victim)

				// Serf probes its members in random order, so the time to detect a failure varies.
				hasFailed := func(n api.Node) bool { return n.Status == api.NodeFailed }
				c.Within(time.Minute, "all nodes know of the failure", peertest.NodeIs(c.Live(), victim.Name, hasFailed))
				served := servedWithout(c, victim, tt.replicas)
				c.Within(time.Second, "the old version serves", served)

				for range 120 {
					c.Pass(time.Second)
					c.Holds("the old version keeps serving", served)
				}
				c.Holds("the job is rolled back", peertest.JobIs(c.Live(), "web", func(j api.Job) bool { return j.RolledBack != nil }))
				c.Holds("no extra instance is left", c.Exactly(tt.replicas, c.Live()))
			})
		})
	}
}

func TestFlappingNodeLosesItsStatelessTasks(t *testing.T) {
	for name, tt := range map[string]struct {
		job           api.Job
		outage, pause time.Duration
		wantKept      []bool
	}{
		"site":         {website(), 10 * time.Second, 40 * time.Second, []bool{true, true, false}},
		"long outages": {peertest.Container("web", "web", 4), time.Minute, time.Minute, []bool{true, true, false}},
		"stalls":       {website(), 3 * time.Second, 20 * time.Second, []bool{true, true, true, true}},
		"lone worker":  {peertest.Container("web", "web", 1), 10 * time.Second, 40 * time.Second, []bool{true, true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			withVictim(t, tt.job, func(t *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				var kept []bool
				for range tt.wantKept {
					c.Split([]*peertest.Node{victim})
					c.Pass(tt.outage)
					c.Heal()
					c.Pass(tt.pause)
					c.Holds("each task runs once", c.Exactly(tt.job.Replicas, c.Nodes))
					kept = append(kept, len(victim.Containers()) > 0)
				}
				if !slices.Equal(kept, tt.wantKept) {
					t.Errorf("the node has tasks after each outage: got %v, want %v", kept, tt.wantKept)
				}
			})
		})
	}
}

func TestSpareLeavesRoomForADownService(t *testing.T) {
	for _, tt := range []struct {
		name                string
		workerCPUs          api.CPUs
		wantWeb, wantWorker int
	}{
		{"room for one", 2000, 1, 1},
		{"room for both", 1000, 2, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			options := peertest.Options{Nodes: 2, Capacity: api.Resources{CPUs: 4000, Memory: 8 << 30}, OwnOracle: true}
			peertest.Test(t, options, func(_ *testing.T, c *peertest.Cluster) {
				web, worker := peertest.Service("web", 2), peertest.Service("worker", 1)
				web.Resources.CPUs = 1500
				worker.Resources.CPUs = tt.workerCPUs
				c.Pass(time.Minute)
				c.Run(time.Minute, web)
				c.Run(time.Minute, worker)
				c.Pass(time.Minute)

				victim := c.OwnerOf("worker.0")
				c.Split([]*peertest.Node{victim})
				c.Pass(time.Minute)
				c.Holds("web runs", peertest.Running(tt.wantWeb, "web", c.Rest(victim)...))
				c.Holds("the worker runs", peertest.Running(tt.wantWorker, "worker", c.Rest(victim)...))
			})
		})
	}
}
