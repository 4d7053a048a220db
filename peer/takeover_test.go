package peer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// scheduled returns a job whose one task runs on a schedule.
func scheduled(name, schedule string) api.Job {
	job := peertest.Batch(name, 1)
	job.Schedule = schedule
	return job
}

// runWorkers starts as many single workers as there are nodes, and returns their names.
func runWorkers(c *peertest.Cluster) (names []string) {
	for i := range c.Nodes {
		names = append(names, fmt.Sprint("worker", i))
		c.Run(time.Minute, peertest.Service(names[i], 1))
	}
	return names
}

// startsOn lists the tasks of the jobs that have started on the nodes since a time.
func startsOn(c *peertest.Cluster, nodes []*peertest.Node, since time.Time, jobs ...string) (tasks []string) {
	for _, entry := range c.History() {
		isStart := entry.Event == fake.Starting && !entry.At.Before(since)
		if isStart && slices.Contains(nodes, entry.Node) && slices.Contains(jobs, entry.Labels.Job) {
			tasks = append(tasks, entry.Labels.Task().String()+" on "+entry.Node.Name)
		}
	}
	return tasks
}

// eachRuns is the condition that each of the jobs has one task on the nodes.
func eachRuns(jobs []string, nodes ...*peertest.Node) func() string {
	var conditions []func() string
	for _, job := range jobs {
		conditions = append(conditions, peertest.Running(1, job, nodes...))
	}
	return peertest.AllOf(conditions...)
}

// vanish ends nodes without any answer, as a power cut behind a router does.
func vanish(c *peertest.Cluster, nodes ...*peertest.Node) {
	isolate(c, nodes...)
	c.Crash(nodes...)
}

// isolate drops all packets to and from each of the nodes.
func isolate(c *peertest.Cluster, nodes ...*peertest.Node) {
	for _, n := range nodes {
		for _, other := range c.Rest(n) {
			c.Cut(n, other)
		}
	}
}

// One and then two of five nodes are cut off for ten minutes. They repeat no worker, batch task or scheduled run, not even while the
// network recovers. They do replace the tasks of other services.
func TestClusterMinorityRepeatsNoWork(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(spec runtime.Spec) fake.Behaviour {
			takes, _ := time.ParseDuration(spec.Env["TAKES"]) // none is 0
			return fake.Behaviour{Ends: takes > 0, RunFor: takes}
		})
		workers := runWorkers(c)
		c.Run(time.Minute, peertest.Service("web", 2))
		report := scheduled("report", "* * * * *")
		report.Env = map[string]string{"TAKES": "5s"}
		c.Submit(c.Nodes[0], report)

		for _, size := range []int{1, 2} {
			// The cut comes 2 s before a run is due, and takes the run's coordinator. Most of the batch still waits for a node.
			c.Pass(time.Until(time.Now().Truncate(time.Minute).Add(2*time.Minute - 3*time.Second)))
			coordinator := c.Coordinator(c.Nodes[0], "report")
			minority := append([]*peertest.Node{coordinator}, c.Rest(coordinator)[:size-1]...)
			majority := c.Rest(minority...)

			batch := peertest.Batch(fmt.Sprint("batch", size), 12)
			batch.Resources.CPUs = 4000
			batch.Env = map[string]string{"TAKES": "40s"}
			c.Submit(coordinator, batch)
			c.Pass(time.Second)

			cut := c.Now()
			c.Split(minority)
			c.Pass(10 * time.Minute)
			c.Holds("both sides run the service", peertest.AllOf(peertest.Running(2, "web", minority...), peertest.Running(2, "web", majority...)))
			c.Holds("the majority runs all workers", eachRuns(workers, majority...))
			if got := startsOn(c, majority, cut, "report"); len(got) != 10 {
				t.Errorf("the majority has done the runs %q, want 10", got)
			}
			if got := startsOn(c, minority, cut, append(workers, "report", batch.Name)...); len(got) > 0 {
				t.Errorf("%d nodes that were cut off have started %q, want nothing", size, got)
			}

			healed := c.Now()
			c.Heal()
			c.Pass(time.Minute)
			c.Holds("each worker runs once", eachRuns(workers, c.Nodes...))
			if got := startsOn(c, c.Nodes, healed, append(workers, batch.Name)...); len(got) > 0 {
				t.Errorf("after the partition, %q have started, want nothing", got)
			}
			if got := startsOn(c, c.Nodes, healed, "report"); len(got) != 1 {
				t.Errorf("in the minute after the partition, the runs %q have started, want one", got)
			}
		}
	})
}

// A node that is cut off starts new jobs, and the work that no other node can do.
func TestClusterMinorityDoesItsOwnWork(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		alone := c.Nodes[0]
		local := scheduled("local", "*/5 * * * *")
		local.Constraints = []string{"node.id==" + string(alone.ID)}
		c.Submit(alone, local)
		c.Submit(alone, scheduled("shared", "@yearly"))
		c.Pass(time.Minute)

		cut := c.Now()
		c.Split([]*peertest.Node{alone})
		c.Submit(alone, peertest.Service("worker", 1))
		c.Pass(time.Minute)
		c.Submit(alone, peertest.Batch("batch", 1))
		c.Submit(alone, scheduled("new", "*/2 * * * *"))
		c.Put(alone, scheduled("shared", "*/2 * * * *"), api.WriteOptions{}) // the others still run its earlier version
		c.Pass(4 * time.Minute)

		for job, want := range map[string]int{"local": 1, "worker": 1, "batch": 1, "new": 2, "shared": 0} {
			if got := startsOn(c, []*peertest.Node{alone}, cut, job); len(got) != want {
				t.Errorf("%s: got the starts %q, want %d", job, got, want)
			}
		}
	})
}

func TestClusterEvenSplitTakesOverOnBothSides(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(_ *testing.T, c *peertest.Cluster) {
		workers := runWorkers(c)
		left, right := c.CutOff(2)
		c.Holds("each side runs all workers", peertest.AllOf(eachRuns(workers, left...), eachRuns(workers, right...)))
	})
}

// The last of five nodes takes over workers and schedules by itself. It keeps doing so after a restart of its agent.
func TestClusterLastNodeTakesOver(t *testing.T) {
	for name, test := range map[string]struct {
		end   func(c *peertest.Cluster, others []*peertest.Node)
		limit time.Duration
	}{
		"killed":    {func(c *peertest.Cluster, others []*peertest.Node) { c.Crash(others...) }, 15 * time.Second},
		"unplugged": {func(c *peertest.Cluster, others []*peertest.Node) { c.Unplug(others...) }, 30 * time.Second},
		"vanished in turn": {func(c *peertest.Cluster, others []*peertest.Node) {
			for _, n := range others {
				c.Pass(30 * time.Second)
				vanish(c, n)
			}
		}, 30 * time.Second},
		"vanished 5 s apart": {func(c *peertest.Cluster, others []*peertest.Node) {
			for _, n := range others {
				c.Pass(5 * time.Second)
				vanish(c, n)
			}
		}, 90 * time.Second},
		"shut down": {func(c *peertest.Cluster, others []*peertest.Node) {
			for _, n := range others {
				n.Stop()
				isolate(c, n)
			}
		}, 90 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				last := c.Nodes[0]
				workers := runWorkers(c)
				c.Submit(last, scheduled("report", "*/10 * * * *"))

				test.end(c, c.Rest(last))
				t.Logf("took %v", c.Within(test.limit, "the last node runs all workers", eachRuns(workers, last)))

				c.Pass(time.Minute)
				restarted := c.Now()
				c.Restart(last)
				c.Pass(10 * time.Minute)
				if got := startsOn(c, c.Nodes, restarted, "report"); len(got) != 1 {
					t.Errorf("got the runs %q, want one", got)
				}
			})
		})
	}
}

// Two of five nodes lose their links to the other three, to one after the other. That looks like three deaths in turn, except that the
// remaining nodes still reach the lost ones.
func TestClusterFailingLinksCauseNoTakeover(t *testing.T) {
	for _, size := range []int{1, 2} {
		t.Run(fmt.Sprint(size, " of five"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
				workers := runWorkers(c)
				minority := c.Nodes[:size]
				began := c.Now()
				for _, lost := range c.Rest(minority...) {
					for _, n := range minority {
						c.Cut(n, lost)
					}
					c.Pass(8 * time.Second)
				}

				c.Pass(3 * time.Minute)
				if got := startsOn(c, minority, began, workers...); len(got) > 0 {
					t.Errorf("the nodes that were cut off have started %q, want nothing", got)
				}
			})
		})
	}
}

// If most nodes vanish at once, workers and schedules wait for their removal, also after a restart, and say so.
func TestClusterVanishedMajorityAwaitsRemoval(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("worker", 1))
		c.Submit(c.Nodes[0], scheduled("report", "*/5 * * * *"))
		owner := c.OwnerOf("worker.0")
		last := c.Rest(owner)[0]
		others := c.Rest(owner, last)

		vanish(c, c.Rest(last)...)
		c.NoStarts(time.Minute, "after most nodes have vanished")
		c.Restart(last)
		c.NoStarts(8*time.Minute, "after a restart")

		const advice = "orch node rm"
		onLast := []*peertest.Node{last}
		jobAdvises := func(job api.Job) bool { return strings.Contains(job.Status.Reason, advice) }
		c.Holds("the reasons have the advice", peertest.AllOf(
			peertest.TaskIs(onLast, "worker.0", func(task api.Task) bool { return strings.Contains(task.Reason, advice) }),
			peertest.JobIs(onLast, "worker", jobAdvises),
			peertest.JobIs(onLast, "report", jobAdvises)))

		alerts, err := last.Agent.Alerts(t.Context())
		testkit.Must(t, err)
		for _, kind := range []api.AlertKind{api.AlertNodeAway, api.AlertTaskUnserved, api.AlertRunMissed} {
			if !slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == kind && strings.Contains(a.Message, advice) }) {
				t.Errorf("got the alerts %+v, want %s with %q", alerts, kind, advice)
			}
		}

		// One of the two remaining members is half.
		removed := c.Now()
		for _, n := range others {
			c.Did(last.Agent.RemoveNode(t.Context(), n.Name, api.NodeRemoval{}))
		}
		c.Pass(5 * time.Second)
		if got := startsOn(c, onLast, removed, "worker", "report"); len(got) != 2 {
			t.Errorf("after the removal, %q have started, want the worker and the run", got)
		}
	})
}

// A node that was off when a run was due cannot know whether the others have done it, even if they are dead by now.
func TestClusterMissedRunNeedsHalfOfAllMembers(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		late := c.Nodes[0]
		c.Submit(late, scheduled("report", "*/10 * * * *"))
		begun := c.Now()
		c.Crash(late)
		c.Pass(11 * time.Minute)

		c.Crash(c.Rest(late)...)
		late.Start()
		c.Pass(5 * time.Minute)
		if got := startsOn(c, c.Nodes, begun, "report"); len(got) != 1 {
			t.Errorf("got the runs %q, want only that of the other nodes", got)
		}

		booted := c.Now()
		c.Pass(5 * time.Minute)
		if got := startsOn(c, c.Nodes, booted, "report"); len(got) != 1 {
			t.Errorf("got the runs %q, want the one that became due after the boot", got)
		}
	})
}

// withStoppedAgent stops the agent of a single worker's node, and lets the others wait until they would have replaced the worker.
func withStoppedAgent(t *testing.T, nodes int, test func(t *testing.T, c *peertest.Cluster, owner *peertest.Node)) {
	peertest.Test(t, peertest.Options{Nodes: nodes}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("worker", 1))
		owner := c.OwnerOf("worker.0")
		owner.Stop()
		c.NoStarts(3*time.Minute, "while the agent is stopped")
		test(t, c, owner)
	})
}

func TestClusterWorkerStaysWithStoppedAgent(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			withStoppedAgent(t, nodes, func(t *testing.T, c *peertest.Cluster, owner *peertest.Node) {
				began := c.Now()
				c.Restart(c.Rest(owner)...)
				c.Pass(3 * time.Minute)

				alerts, err := c.Rest(owner)[0].Agent.Alerts(t.Context())
				testkit.Must(t, err)
				advises := func(a api.Alert) bool {
					return a.Kind == api.AlertTaskUnserved && strings.Contains(a.Message, "orch node rm "+owner.Name)
				}
				if !slices.ContainsFunc(alerts, advises) {
					t.Errorf("got the alerts %+v, want task_unserved with the way to move the task", alerts)
				}

				owner.Start()
				c.Settle(time.Minute, c.Nodes...)
				c.WantStarts(began, 0, "after a restart of the other agents, and the return of the stopped one")

				// The stop is over, so it does not excuse a crash.
				c.Kill(owner)
				c.Within(15*time.Second, "the worker is replaced", peertest.Running(1, "worker", c.Rest(owner)...))
			})
		})
	}
}

func TestClusterWorkerLeavesStoppedAgent(t *testing.T) {
	for name, event := range map[string]func(*peertest.Cluster, *peertest.Node){
		"the host loses power": func(c *peertest.Cluster, owner *peertest.Node) { c.Net.Unplug(owner.Name) },
		"the host reboots": func(c *peertest.Cluster, owner *peertest.Node) {
			isolate(c, owner)
			c.Pass(5 * time.Second)
			c.Heal()
		},
		"the node is removed": func(c *peertest.Cluster, owner *peertest.Node) {
			c.Did(c.Rest(owner)[0].Agent.RemoveNode(c.T.Context(), owner.Name, api.NodeRemoval{}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStoppedAgent(t, 3, func(_ *testing.T, c *peertest.Cluster, owner *peertest.Node) {
				event(c, owner)
				c.Within(10*time.Second, "the worker is replaced", peertest.Running(1, "worker", c.Rest(owner)...))
			})
		})
	}
}
