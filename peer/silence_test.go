package peer_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withVictim runs job on four nodes, and passes the owner of its first task to the test.
func withVictim(t *testing.T, job api.Job, test func(t *testing.T, c *peertest.Cluster, victim *peertest.Node)) {
	peertest.Test(t, peertest.Options{Nodes: 4, Driver: "docker", OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Image == "with-volume" {
				return fake.Behaviour{AnonymousPaths: []string{"/data"}}
			}
			return fake.Behaviour{Listens: []uint16{80}}
		})
		c.Submit(c.Nodes[0], job)
		c.Pass(time.Minute)
		test(t, c, c.OwnerOf("web.0"))
	})
}

func TestWhichTasksGetASpare(t *testing.T) {
	lone := func(edit func(*api.Job)) func(*api.Job) {
		return func(j *api.Job) {
			j.Replicas = 1
			edit(j)
		}
	}
	for name, tt := range map[string]struct {
		edit   func(*api.Job)
		spares int
	}{
		"replicas":        {func(*api.Job) {}, 1},
		"a domain":        {lone(func(j *api.Job) { j.Domains = []api.Domain{{Name: "web.lan"}} }), 1},
		"an ingress port": {lone(func(j *api.Job) { j.Ports = []api.Port{{Published: 8080, Target: 80, Mode: "ingress"}} }), 1},
		"a lone worker":   {lone(func(*api.Job) {}), 0},
		"stop-first":      {func(j *api.Job) { j.Update.Order = api.StopFirst }, 0},
		"freeze":          {func(j *api.Job) { j.OnPartition = "freeze" }, 0},
		"failover-after":  {func(j *api.Job) { j.FailoverAfter = api.Duration(time.Second) }, 0},
		"a VOLUME":        {func(j *api.Job) { j.Image = "with-volume" }, 0},
		"a directory":     {func(j *api.Job) { j.Volumes = peertest.Database(1).Volumes }, 0},
		"batch":           {func(j *api.Job) { j.Type, j.Restart = api.BatchJob, peertest.Batch("", 1).Restart }, 0},
	} {
		job := peertest.Container("web", "web", 2)
		tt.edit(&job)
		t.Run(name, func(t *testing.T) {
			withVictim(t, job, func(_ *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				before, began := victim.Containers(), c.Now()
				c.Split([]*peertest.Node{victim})
				c.Pass(2500 * time.Millisecond)
				c.WantStarts(began, tt.spares, "while the node is silent")
				c.Holds("the node is silent and ready", peertest.NodeIs(c.Rest(victim), victim.Name, func(n api.Node) bool {
					return n.Silent && n.Status == api.NodeReady
				}))

				c.Heal()
				c.Pass(time.Minute)
				c.WantStarts(began, tt.spares, "after the stall")
				c.Holds("no spare is left", c.Exactly(job.Replicas, c.Nodes))
				if after := victim.Containers(); len(after) != 1 || after[0].ID != before[0].ID {
					c.T.Errorf("got the containers %v, want the original %s", after, before[0].ID)
				}
			})
		})
	}
}

func TestSpareTakesOverFromADeadMachine(t *testing.T) {
	withVictim(t, peertest.Container("web", "web", 2), func(t *testing.T, c *peertest.Cluster, victim *peertest.Node) {
		witness, began := c.Rest(victim)[0], c.Now()
		c.Play(func(runtime.Spec) fake.Behaviour {
			// The start is slow, so that Serf's verdict arrives in the middle of it.
			return fake.Behaviour{StartTakes: 20 * time.Second, Listens: []uint16{80}}
		})
		c.Split([]*peertest.Node{victim})
		c.Pass(2500 * time.Millisecond)

		services, err := witness.Agent.Services(t.Context())
		testkit.Must(t, err)
		if got := services[0].Tasks[0]; got.NodeName != victim.Name || got.Ready {
			t.Errorf("got the first task %+v, want the one on %s without connections", got, victim.Name)
		}
		want := "started as a spare because node " + victim.Name + " stopped responding"
		if got := peertest.LastAuction(t, witness, "web.0").Reason; got != want {
			t.Errorf("got the reason %q, want %q", got, want)
		}

		c.Crash(victim)
		c.Pass(time.Minute)
		c.WantStarts(began, 1, "after the death")
		c.Holds("both tasks run", peertest.Running(2, "web", c.Live()...))
		c.Holds("the events have the silence", peertest.HasEvent(c.Live(), api.EventNodeSilent))
	})
}

// A node boots again with its tasks when its address changes. The spare's record can reach its disk before that.
func TestTaskOutlastsItsSpareAcrossABoot(t *testing.T) {
	for name, isOnDisk := range map[string]bool{"learned after the boot": false, "learned before the boot": true} {
		t.Run(name, func(t *testing.T) {
			withVictim(t, peertest.Container("web", "web", 2), func(t *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				before, began := victim.Containers(), c.Now()
				c.Split([]*peertest.Node{victim})
				c.Pass(2500 * time.Millisecond)
				c.WantStarts(began, 1, "while the node is silent")

				c.Kill(victim)
				if isOnDisk {
					victim.Wait()
					victim.WriteTable(c.Rest(victim)[0].CopyTable())
				}
				c.Heal()
				victim.Start()
				c.Pass(time.Minute)

				c.Holds("no spare is left", c.Exactly(2, c.Nodes))
				if after := victim.Containers(); len(after) != 1 || after[0].ID != before[0].ID {
					t.Errorf("got the containers %v, want the original %s", after, before[0].ID)
				}
			})
		})
	}
}

func TestSparePreemptsNothing(t *testing.T) {
	job := peertest.Container("web", "web", 2)
	job.Priority = 10
	job.Resources.CPUs = peertest.EightCPUs.CPUs
	withVictim(t, job, func(_ *testing.T, c *peertest.Cluster, victim *peertest.Node) {
		filler := peertest.Container("filler", "filler", 2)
		filler.Resources = job.Resources
		c.Run(time.Minute, filler)

		c.Split([]*peertest.Node{victim})
		c.NoStarts(4*time.Second, "while the node is only silent")
		c.Holds("the filler is untouched", peertest.Running(2, "filler", c.Nodes...))
		c.Within(time.Minute, "the task heals after the verdict", peertest.Running(2, "web", c.Rest(victim)...))
	})
}

func TestBrokenLinkIsNoSilence(t *testing.T) {
	withVictim(t, peertest.Container("web", "web", 4), func(_ *testing.T, c *peertest.Cluster, victim *peertest.Node) {
		for _, other := range c.Rest(victim) {
			c.Cut(victim, other)
			c.NoStarts(4*time.Second, "while the other nodes reach both")
			c.Heal()
			c.Pass(30 * time.Second)
		}
	})
}

func TestShortStallsAreNoDeaths(t *testing.T) {
	for name, delay := range map[string]time.Duration{"near": time.Millisecond, "far": 40 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			withVictim(t, peertest.Container("web", "web", 1), func(_ *testing.T, c *peertest.Cluster, victim *peertest.Node) {
				c.Net.SetDelay(delay, delay)
				for range 20 {
					c.Split([]*peertest.Node{victim})
					c.NoStarts(4500*time.Millisecond, "during the stall")
					c.Heal()
					c.NoStarts(20100*time.Millisecond, "after the stall") // each stall has another phase to Serf's timers
				}
			})
		})
	}
}
