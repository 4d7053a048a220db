package peer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

var fourCPUs = api.Resources{CPUs: 4000, Memory: 8 << 30}

// urgentShop returns a service with a priority, whose one task takes two CPUs.
func urgentShop() api.Job {
	j := peertest.Container("shop", "shop", 1)
	j.Resources.CPUs = 2000
	j.Priority = 10
	return j
}

// onFourCPUs runs a test on so many nodes with four CPUs.
func onFourCPUs(t *testing.T, nodes int, f func(*testing.T, *peertest.Cluster)) {
	peertest.Test(t, peertest.Options{Nodes: nodes, Capacity: fourCPUs, Driver: "docker"}, f)
}

func workers(n int) api.Job { return peertest.Container("worker", "worker", n) }

// eventsWith returns the types of the events of n whose message has these words.
func eventsWith(n *peertest.Node, words string) (types []api.EventType) {
	n.Cluster.Did(nil, n.Agent.Events(n.Cluster.T.Context(), api.EventFilter{}, func(e api.Event) error {
		if strings.Contains(e.Message, words) {
			types = append(types, e.Type)
		}
		return nil
	}))
	return types
}

func TestPriorityRunsAfterADeath(t *testing.T) {
	peertest.Short(t)
	onFourCPUs(t, 3, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, urgentShop())
		c.Run(time.Minute, workers(10))
		dead := c.OwnerOf("shop.0")
		c.Crash(dead)
		c.Within(20*time.Second, "the shop runs", peertest.Running(1, "shop", c.Live()...))
		c.NoStarts(time.Minute, "after the preemption")
		c.Holds("two workers have made room", peertest.Running(6, "worker", c.Live()...))
		got := eventsWith(c.Live()[0], "for shop.0, which has priority 10")
		want := []api.EventType{api.EventTaskStopped, api.EventTaskStopped, api.EventTaskPending, api.EventTaskPending}
		if !slices.Equal(got, want) {
			t.Errorf("the events that name the shop are %v, want %v", got, want)
		}
		dead.Start()
		c.Settle(time.Minute, c.Nodes...)
	})
}

func TestPriorityHoldsThroughARestart(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Script(fake.Behaviour{StopTakes: 8 * time.Second})
		c.Run(time.Minute, workers(4))
		since := c.Now()
		shop := urgentShop()
		shop.StartTimeout = api.Duration(2 * time.Second) // the wait for room does not count
		c.Submit(n, shop)
		c.Pass(2 * time.Second)
		c.Says("shop.0", func(task api.Task) bool { return task.Reason == "starts in place of worker.2, worker.3" })
		c.Kill(n)
		n.Wait()
		n.Start()
		c.Within(30*time.Second, "the shop runs", peertest.Running(1, "shop", n))
		c.Pass(time.Minute)
		c.WantStarts(since, 1, "only the shop")
		c.Says("shop.0", func(task api.Task) bool { return task.Epoch == 1 })
		c.Says("worker.3", func(task api.Task) bool { return strings.Contains(task.Reason, "preempted on n0 for shop.0") })
		c.Holds("two workers stay", peertest.Running(2, "worker", n))
	})
}

func TestPriorityStopsNothingWithoutTheImage(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Run(time.Minute, workers(4))
		c.Script(fake.Behaviour{PullErr: errors.New("no such image")})
		shop := urgentShop()
		shop.Pull = "always"
		c.Submit(n, shop)
		c.NoStarts(20*time.Second, "without the image")
		c.Script(fake.Behaviour{PullTakes: time.Minute})
		c.NoStarts(50*time.Second, "during the pull")
		c.Holds("all workers stay", peertest.Running(4, "worker", n))
		c.Within(3*time.Minute, "the shop runs", peertest.Running(1, "shop", n))
	})
}

func TestPriorityPreemptsForADrainButNotForAnUpdate(t *testing.T) {
	onFourCPUs(t, 2, func(t *testing.T, c *peertest.Cluster) {
		shop := urgentShop()
		shop.Update.Order = api.StartFirst
		c.Run(time.Minute, shop)
		c.Run(time.Minute, workers(6))
		since := c.Now()
		shop.Command = []string{"run", "2"}
		c.Put(c.Nodes[0], shop, api.WriteOptions{})
		c.Pass(time.Minute)
		c.WantStarts(since, 1, "the update")
		c.Holds("all workers stay", peertest.Running(6, "worker", c.Nodes...))

		since = c.Now()
		old := c.OwnerOf("shop.0")
		c.Did(old.Agent.DrainNode(t.Context(), old.Name, api.Draining{}))
		c.Within(time.Minute, "the shop moves", peertest.Running(0, "shop", old))
		if low, _, _ := c.Extremes("shop", since); low != 1 {
			t.Errorf("%d tasks of the shop ran at some time of the drain, want 1", low)
		}
	})
}

// The shop may run only where a task of a middle priority does, which in turn takes the room of workers.
func TestPriorityCascadeStopsNoMoreThanNeeded(t *testing.T) {
	onFourCPUs(t, 3, func(t *testing.T, c *peertest.Cluster) {
		middle := peertest.Container("middle", "middle", 1)
		middle.Resources.CPUs = 3000
		middle.Priority = 5
		c.Run(time.Minute, middle)
		c.Run(time.Minute, workers(9))
		since := c.Now()
		shop := urgentShop()
		shop.Constraints = []string{"node.hostname==" + c.OwnerOf("middle.0").Name}
		c.Submit(c.Nodes[0], shop)
		c.Pass(time.Minute)
		c.WantStarts(since, 3, "the shop, its victim, and a worker in the room that is left")
		c.Holds("the victim runs again", peertest.Running(1, "middle", c.Nodes...))
		c.Holds("workers fill the rest", peertest.Running(7, "worker", c.Nodes...))
	})
}

// Two jobs of different priorities heal at once, and neither takes the room that was made for the other.
func TestPrioritiesHealTogether(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		middle := urgentShop()
		middle.Name = "middle"
		middle.Priority = 5
		c.Run(time.Minute, middle, urgentShop())
		c.Add(fourCPUs).Start()
		c.Add(fourCPUs).Start()
		c.Script(fake.Behaviour{StopTakes: 5 * time.Second})
		c.Run(time.Minute, workers(8))
		c.Net.SetDelay(5*time.Millisecond, 5*time.Millisecond)
		since := c.Now()
		c.Crash(c.Nodes[0])
		c.Pass(2 * time.Minute)
		c.WantStarts(since, 2, "the two lost tasks")
		c.Holds("four workers have made room", peertest.Running(4, "worker", c.Live()...))
	})
}

func TestPriorityChoosesVictims(t *testing.T) {
	job := func(name string, edit func(*api.Job)) api.Job {
		j := peertest.Container(name, name, 1)
		edit(&j)
		return j
	}
	plain := func(name string) api.Job { return job(name, func(*api.Job) {}) }
	sidecar := func(priority int) api.Job {
		return job("side", func(j *api.Job) { j.NetworkMode, j.Priority = "job:vpn", priority })
	}
	global := job("global", func(j *api.Job) { j.Type = api.GlobalJob })
	once := job("once", func(j *api.Job) { j.Type, j.Restart.Policy = api.BatchJob, "no" })
	frozen := job("frozen", func(j *api.Job) { j.OnPartition = "freeze" })
	equal := job("equal", func(j *api.Job) { j.Priority = 10 })
	higher := job("higher", func(j *api.Job) { j.Priority = 5 })
	for name, test := range map[string]struct {
		jobs []api.Job // the oldest first
		want string    // those that run in the end
	}{
		"data last":             {[]api.Job{plain("a"), frozen, global, withVolume()}, "global db shop"},
		"data if need be":       {[]api.Job{withVolume(), plain("a"), global, once}, "global once shop"},
		"none if too few":       {[]api.Job{plain("a"), equal, global, once}, "a equal global once"},
		"sidecar with owner":    {[]api.Job{plain("vpn"), sidecar(0), higher, global}, "higher global shop"},
		"sidecar shields owner": {[]api.Job{plain("a"), higher, plain("vpn"), sidecar(10)}, "vpn side shop"},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1, Capacity: fourCPUs, Volumes: true}, func(t *testing.T, c *peertest.Cluster) {
				jobs := slices.Concat(test.jobs, []api.Job{urgentShop()})
				for i, j := range jobs {
					c.Holds("the jobs so far run", c.Exactly(i, c.Nodes))
					c.Submit(c.Nodes[0], j)
					c.Pass(5 * time.Second)
				}
				var running []string
				for _, j := range jobs {
					if peertest.Runs(j.Name, c.Nodes...) > 0 {
						running = append(running, j.Name)
					}
				}
				if got := strings.Join(running, " "); got != test.want {
					t.Errorf("got %q, want %q", got, test.want)
				}
			})
		})
	}
}

func TestRoomGoesToEachService(t *testing.T) {
	for name, makeRoom := range map[string]func(*peertest.Cluster){
		"a node joins":  func(c *peertest.Cluster) { c.Add(fourCPUs).Start() },
		"a job shrinks": func(c *peertest.Cluster) { c.Scale(c.Nodes[0], "worker", 12) },
	} {
		t.Run(name, func(t *testing.T) {
			onFourCPUs(t, 4, func(t *testing.T, c *peertest.Cluster) {
				c.Run(time.Minute, workers(16))
				c.Submit(c.Nodes[0], peertest.Container("a", "a", 4))
				c.Submit(c.Nodes[0], peertest.Container("b", "b", 4))
				c.NoStarts(time.Minute, "without priorities")
				makeRoom(c)
				c.Pass(20 * time.Second)
				if a, b := peertest.Runs("a", c.Nodes...), peertest.Runs("b", c.Nodes...); a == 0 || b == 0 || a+b != 4 {
					t.Errorf("the services run %d and %d tasks, want 4 in all and some of each", a, b)
				}
			})
		})
	}
}

// submitBatchAndService fills the cluster with batch tasks that run for as long as runFor says, and then submits a service.
func submitBatchAndService(c *peertest.Cluster, cpus api.CPUs, runFor func(slot int) time.Duration) {
	c.Play(func(spec runtime.Spec) fake.Behaviour {
		return fake.Behaviour{Ends: spec.Labels.Job == "worker", RunFor: runFor(spec.Labels.Slot)}
	})
	batch := workers(200)
	batch.Type = api.BatchJob
	c.Submit(c.Nodes[0], batch)
	c.Pass(10 * time.Second)
	service := peertest.Container("big", "big", 1)
	service.Resources.CPUs = cpus
	c.Submit(c.Nodes[0], service)
}

func TestRoomIsKeptWhileBatchTasksEnd(t *testing.T) {
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			onFourCPUs(t, nodes, func(t *testing.T, c *peertest.Cluster) {
				submitBatchAndService(c, 3000, func(slot int) time.Duration {
					return 3*time.Second + time.Duration(slot%7)*200*time.Millisecond
				})
				c.Within(10*time.Second, "the service runs", peertest.Running(1, "big", c.Nodes...))
				c.Within(10*time.Second, "the batch goes on", c.StartsReach(c.Now(), 2*nodes))
				if got := eventsWith(c.Nodes[0], "preempted"); len(got) > 0 {
					t.Errorf("got the events %v, want no task stopped", got)
				}
			})
		})
	}
}

func TestRoomIsKeptForALimitedTime(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		submitBatchAndService(c, 4000, func(slot int) time.Duration {
			if slot == 0 {
				return 24 * time.Hour
			}
			return 20 * time.Second
		})
		c.NoStarts(9*time.Minute, "while the room is kept")
		c.Says("worker.9", func(task api.Task) bool { return strings.Contains(task.Reason, "is reserving capacity for task big.0") })
		c.Within(2*time.Minute, "the batch goes on", peertest.Running(4, "worker", c.Nodes...))
	})
}

func TestPriorityPreemptsForAFailover(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Capacity: fourCPUs, Volumes: true}, func(_ *testing.T, c *peertest.Cluster) {
		db := withVolume()
		db.Copies = 2
		db.FailoverAfter = api.Duration(time.Minute)
		db.Priority = 10
		c.Run(time.Minute, db)
		c.Run(time.Minute, workers(11))
		c.Pass(time.Minute)
		c.Crash(c.OwnerOf("db.0"))
		c.Within(3*time.Minute, "the task fails over", peertest.Running(1, "db", c.Live()...))
		c.Holds("one worker has made room", peertest.Running(7, "worker", c.Live()...))
	})
}
