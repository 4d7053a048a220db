package peer_test

import (
	"fmt"
	"math"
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

// batchOf returns a batch job whose tasks take one CPU each.
func batchOf(name, project string, tasks int) api.Job {
	j := peertest.Container(name, "batch", tasks)
	j.Type = api.BatchJob
	if project != "" {
		j.Labels = map[string]string{api.LabelProject: project}
	}
	return j
}

// batchTakes makes the tasks of jobs end after the time that is given for the beginning of their names. Other tasks do not end.
func batchTakes(c *peertest.Cluster, times map[string]time.Duration) {
	c.Play(func(s runtime.Spec) fake.Behaviour {
		for prefix, d := range times {
			if strings.HasPrefix(s.Labels.Job, prefix) {
				return fake.Behaviour{Ends: true, RunFor: d}
			}
		}
		return fake.Behaviour{}
	})
}

// startsOf counts the starts of tasks since a time, of the jobs whose names begin with prefix.
func startsOf(c *peertest.Cluster, prefix string, since time.Time) int {
	return len(slices.DeleteFunc(c.Starts(since), func(s string) bool { return !strings.HasPrefix(s, prefix) }))
}

func alertKinds(n *peertest.Node) (kinds []api.AlertKind) {
	alerts, err := n.Agent.Alerts(n.Cluster.T.Context())
	testkit.Must(n.Cluster.T, err)
	for _, a := range alerts {
		kinds = append(kinds, a.Kind)
	}
	return kinds
}

func wantAlerts(t *testing.T, n *peertest.Node, when string, want ...api.AlertKind) {
	t.Helper()
	if got := alertKinds(n); !slices.Equal(got, want) {
		t.Errorf("%s: got the alerts %v, want %v", when, got, want)
	}
}

func TestQueueIsFairAndLetsRepairsPass(t *testing.T) {
	onFourCPUs(t, 3, func(t *testing.T, c *peertest.Cluster) {
		batchTakes(c, map[string]time.Duration{"alice": 5 * time.Second, "bob": 5 * time.Second})
		shop := urgentShop()
		shop.Priority = 0 // it has to wait for batch tasks to end
		c.Run(time.Minute, shop)
		for _, project := range []string{"alice", "bob"} {
			for i := range 100 {
				c.Submit(c.Nodes[i%3], batchOf(fmt.Sprintf("%s-%d", project, i), project, 1))
			}
		}

		c.Pass(5 * time.Second)
		since := c.Now()
		auctionsBefore, _ := c.Measured("orch_auction_slots_total", "", c.Nodes...)
		c.Pass(30 * time.Second)
		auctions, _ := c.Measured("orch_auction_slots_total", "", c.Nodes...)
		alice, bob := startsOf(c, "alice", since), startsOf(c, "bob", since)
		if all := alice + bob; all < 50 || min(alice, bob) < all*4/10 {
			t.Errorf("got %d starts of alice and %d of bob, want at least 50, and 40 %% for each", alice, bob)
		}
		if got := (auctions - auctionsBefore) / float64(alice+bob); got > 3 {
			t.Errorf("got %.1f auctions per start, want at most 3", got)
		}
		wantAlerts(t, c.Nodes[0], "while the queue moves")

		dead := c.OwnerOf("shop.0")
		c.Crash(dead)
		c.Within(15*time.Second, "the shop runs", peertest.Running(1, "shop", c.Live()...))
		dead.Start()
	})
}

func TestQueueIsOldestFirstWhateverTheName(t *testing.T) {
	onFourCPUs(t, 2, func(t *testing.T, c *peertest.Cluster) {
		batchTakes(c, map[string]time.Duration{"": 10 * time.Second})
		c.Submit(c.Nodes[0], batchOf("first", "", 8))
		c.Pass(2 * time.Second)
		since := c.Now()
		for _, name := range []string{"zebra", "mule", "ant"} {
			c.Submit(c.Nodes[0], batchOf(name, "", 8))
			c.Pass(100 * time.Millisecond)
		}

		c.Within(time.Minute, "all have started", c.StartsReach(since, 24))
		var got []string
		for _, start := range c.Starts(since) {
			job, _, _ := strings.Cut(start, ".")
			got = append(got, job)
		}
		if got, want := slices.Compact(got), []string{"zebra", "mule", "ant"}; !slices.Equal(got, want) {
			t.Errorf("got starts in the order %v, want %v", got, want)
		}
	})
}

func TestNewPriorityKeepsTheRun(t *testing.T) {
	onFourCPUs(t, 3, func(t *testing.T, c *peertest.Cluster) {
		batchTakes(c, map[string]time.Duration{"pay": 10 * time.Second})
		pay := batchOf("pay", "", 20)
		pay.Restart.Policy = "no"
		pay.Secrets = []api.SecretFile{{Secret: "key", Path: "/run/secrets/key"}}
		c.Did(c.Nodes[0].Agent.SetSecret(t.Context(), "key", []byte("old"), api.SecretOptions{}))
		since := c.Now()
		c.Submit(c.Nodes[0], pay)
		c.Pass(15 * time.Second)
		c.Did(c.Nodes[1].Agent.SetSecret(t.Context(), "key", []byte("new"), api.SecretOptions{})) // that alone starts no batch job over

		pay.Priority = 5
		c.Put(c.Nodes[1], pay, api.WriteOptions{})
		c.Within(time.Minute, "the job is complete", c.Nodes[0].JobState("pay", api.JobComplete))
		c.WantStarts(since, 20, "each task once")

		pay.Env = map[string]string{"MONTH": "May"}
		c.Put(c.Nodes[1], pay, api.WriteOptions{})
		c.Within(time.Minute, "another change starts it over", c.StartsReach(since, 40))
	})
}

func TestPreemptionSparesTheLastTask(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		small := workers(6)
		small.Resources.CPUs = 500
		c.Run(time.Minute, small, peertest.Container("mail", "mail", 1))

		shop := urgentShop()
		shop.Resources.CPUs = 1000
		c.Submit(c.Nodes[0], shop)
		c.Within(time.Minute, "the shop runs", peertest.Running(1, "shop", c.Nodes...))
		c.Holds("two workers have stopped", peertest.AllOf(peertest.Running(1, "mail", c.Nodes...), peertest.Running(4, "worker", c.Nodes...)))
	})
}

func TestGlobalJobComesFirstOnNewNodes(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		agent := peertest.Container("zabbix", "agent", 1)
		agent.Type = api.GlobalJob
		c.Submit(c.Nodes[0], agent)
		c.Within(time.Minute, "the global job runs", peertest.Running(1, "zabbix", c.Nodes...))
		for _, name := range []string{"a", "b", "c"} {
			c.Submit(c.Nodes[0], peertest.Container(name, name, 10))
		}
		c.Pass(10 * time.Second)

		for range 5 {
			c.Add(fourCPUs).Start()
		}
		c.Within(2*time.Minute, "the global job runs on all nodes", peertest.Running(6, "zabbix", c.Nodes...))
	})
}

func TestMovingQueueShowsProgressAndNoAlert(t *testing.T) {
	onFourCPUs(t, 1, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		batchTakes(c, map[string]time.Duration{"parts": 20 * time.Second})
		c.Submit(n, batchOf("parts", "", 100))
		c.Pass(50 * time.Second)

		job, err := n.Agent.Job(t.Context(), "parts")
		testkit.Must(t, err)
		if got, want := job.Status.Progress(), "8 complete, 88 waiting"; got != want || !job.InProgress() {
			t.Errorf("got %q (%+v), want %q and a job in progress", got, *job.Status, want)
		}
		wantAlerts(t, n, "while the queue moves")

		huge := batchOf("huge", "", 1)
		huge.Resources.CPUs = 5000
		c.Submit(n, huge)
		c.Pass(30 * time.Second)
		wantAlerts(t, n, "with a job that fits no node", api.AlertTaskUnserved)
	})
}

func TestStuckQueueIsOneAlert(t *testing.T) {
	onFourCPUs(t, 1, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		c.Submit(n, batchOf("endless", "", 4))
		c.Pass(time.Second)
		for i := range 30 {
			c.Submit(n, batchOf(fmt.Sprint("job-", i), "", 1))
		}

		c.Pass(55 * time.Minute)
		wantAlerts(t, n, "behind tasks that run")
		c.Pass(10 * time.Minute)
		wantAlerts(t, n, "after an hour without progress", api.AlertQueueStuck)
	})
}

// everyMinute returns a job that preempts one CPU for a few seconds each minute.
func everyMinute() api.Job {
	tick := batchOf("tick", "", 1)
	tick.Schedule = "* * * * *"
	tick.Priority = 10
	return tick
}

func TestRepeatedPreemptionChoosesAnotherVictim(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		batchTakes(c, map[string]time.Duration{"tick": 2 * time.Second, "long": 70 * time.Second})
		c.Run(time.Minute, workers(3))
		c.Submit(c.Nodes[0], batchOf("long", "", 1))
		c.Pass(time.Second)
		c.Submit(c.Nodes[0], everyMinute())
		c.Within(3*time.Minute, "the youngest task ends", c.Nodes[0].JobState("long", api.JobComplete))
	})
}

func TestRepeatedPreemptionRaisesAnAlert(t *testing.T) {
	onFourCPUs(t, 1, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		batchTakes(c, map[string]time.Duration{"tick": 2 * time.Second, "long": 70 * time.Second})
		long := batchOf("long", "", 1)
		long.Resources.CPUs = 4000
		c.Submit(n, long)
		c.Pass(time.Second)
		c.Submit(n, everyMinute())

		c.Pass(4 * time.Minute)
		wantAlerts(t, n, "after several preemptions", api.AlertTaskPreempted)
		c.RemoveJob(n, "tick")
		c.Within(2*time.Minute, "the task ends", n.JobState("long", api.JobComplete))
		c.Pass(10 * time.Second)
		wantAlerts(t, n, "after the task has ended")
	})
}

func TestAuctionRecordHasTheTermsOfLaterReplicas(t *testing.T) {
	onFourCPUs(t, 2, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, workers(6))
		for _, bid := range peertest.LastAuction(t, c.Nodes[0], "worker.5").Bids {
			if got, want := len(bid.LaterTerms), len(bid.Scores)-1; got != want || want == 0 {
				t.Fatalf("%s: got the terms of %d later scores, want %d", bid.NodeName, got, want)
			}
			for i, values := range bid.LaterTerms {
				var sum, weight float64
				for at, term := range bid.Terms {
					sum += values[at] * term.Weight
					weight += term.Weight
				}
				if got, want := sum/weight, bid.Scores[i+1]; math.Abs(got-want) > 0.0001 {
					t.Errorf("%s, score %d: got terms with the mean %.4f, want %.4f", bid.NodeName, i+2, got, want)
				}
			}
		}
	})
}

func TestServiceOnOneNodeSaysSo(t *testing.T) {
	onFourCPUs(t, 1, func(_ *testing.T, c *peertest.Cluster) {
		onlyNodeIs := func(want string) func() string {
			return peertest.JobIs(c.Nodes[:1], "worker", func(j api.Job) bool { return j.Status.OnlyNode == want })
		}
		c.Run(time.Minute, workers(2))
		c.Holds("one node is all there is", onlyNodeIs(""))

		c.Add(fourCPUs).Start()
		c.Within(time.Minute, "the job names its node", onlyNodeIs("n0"))
		c.Scale(c.Nodes[0], "worker", 3)
		c.Settle(time.Minute, c.Nodes...)
		c.Holds("a task runs elsewhere", onlyNodeIs(""))
	})
}
