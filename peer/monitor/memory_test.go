package monitor_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

var oneGiB = api.Resources{CPUs: 4000, Memory: 1 << 30}

// unsized returns a service that reserves as little as one of a Compose file, on the given node or any.
func unsized(name string, replicas int, on *peertest.Node) api.Job {
	j := peertest.Service(name, replicas)
	j.Resources = api.Resources{CPUs: 10, Memory: 16 << 20}
	if on != nil {
		j.Constraints = []string{"node.hostname==" + on.Name}
	}
	return j
}

// useMiB sets the working sets of the tasks that start from now on, by job.
func useMiB(c *peertest.Cluster, of map[string]api.Bytes) {
	c.Play(func(s runtime.Spec) fake.Behaviour { return fake.Behaviour{Memory: of[s.Labels.Job] << 20} })
}

func TestClusterBidsCountUse(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Capacity: oneGiB}, func(t *testing.T, c *peertest.Cluster) {
		useMiB(c, map[string]api.Bytes{"hog": 950})
		c.Run(time.Minute, unsized("hog", 1, c.Nodes[0]), unsized("idle", 2, c.Nodes[1]))
		c.Pass(5 * time.Second)
		c.Run(time.Minute, unsized("new", 1, nil))
		c.Holds("the node with more tasks wins", peertest.Running(1, "new", c.Nodes[1]))
		if got, want := peertest.LastAuction(t, c.Nodes[0], "new.0").Bids[1].Terms[0].Note, "950MiB of 1GiB in use"; got != want {
			t.Errorf("the losing bid: got %q, want %q", got, want)
		}

		c.Pass(2 * time.Minute)
		c.Holds("a short shortage is no alert", listOnly(c.Nodes))
		c.Within(2*time.Minute, "all name the node and the job", listOnly(c.Nodes,
			"memory_low node n0: node n0 is low on memory: 74MiB of 1GiB available; top consumers: hog (950MiB) [orch stats -f node=n0]"))
		c.RemoveJob(c.Nodes[0], "hog")
		c.Within(time.Minute, "the alert ends", listOnly(c.Nodes))
	})
}

// The best score is that of a node which the task would overfill. In its new place it counts before it has grown.
func TestClusterHealsWithRealSize(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Capacity: oneGiB}, func(t *testing.T, c *peertest.Cluster) {
		useMiB(c, map[string]api.Bytes{"db": 700, "cache": 400})
		busy := unsized("busy", 1, c.Nodes[2])
		busy.Resources.CPUs = 3500
		c.Run(time.Minute, unsized("cache", 1, c.Nodes[1]), busy)
		c.Run(time.Minute, unsized("db", 1, nil))
		c.Holds("db has the empty node", peertest.Running(1, "db", c.Nodes[0]))
		c.Pass(5 * time.Second)
		useMiB(c, nil)
		c.Crash(c.Nodes[0])
		c.Within(2*time.Minute, "db heals where it fits", peertest.Running(1, "db", c.Nodes[2]))
		c.Pass(30 * time.Second) // until no task is new
		if got, want := peertest.LastAuction(t, c.Nodes[1], "db.0").Awards[0].Win(), "low on memory"; !strings.Contains(got, want) {
			t.Errorf("got the reason %q, want %q in it", got, want)
		}
		c.Put(c.Nodes[1], unsized("next", 1, c.Nodes[2]), api.WriteOptions{})
		c.Settle(time.Minute, c.Live()...)
		if got, want := peertest.LastAuction(t, c.Nodes[1], "next.0").Bids[0].Terms[0].Note, "716MiB of 1GiB in use"; got != want {
			t.Errorf("the next bid: got %q, want %q", got, want)
		}
	})
}

// project returns count unsized services, and adds their working set to use.
func project(count int, mib api.Bytes, use map[string]api.Bytes) (jobs []api.Job) {
	for i := range count {
		name := fmt.Sprint("app", i)
		use[name] = mib
		jobs = append(jobs, unsized(name, 1, nil))
	}
	return jobs
}

// winners counts the jobs by the node that has won their last auction.
func winners(t *testing.T, n *peertest.Node, jobs []api.Job) map[string]int {
	t.Helper()
	won := map[string]int{}
	for _, j := range jobs {
		awards := peertest.LastAuction(t, n, j.Name+".0").Awards
		won[awards[len(awards)-1].NodeName]++
	}
	return won
}

func TestClusterJobsHealTogether(t *testing.T) {
	for name, tt := range map[string]struct {
		jobs int
		want string
	}{
		"all fit":          {3, "map[n1:1 n2:2]"},
		"one fits nowhere": {4, "map[n1:1 n2:3]"},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1, Capacity: oneGiB}, func(t *testing.T, c *peertest.Cluster) {
				use := map[string]api.Bytes{"large": 508, "small": 224}
				jobs := project(tt.jobs, 278, use)
				useMiB(c, use)
				c.Run(time.Minute, jobs...)
				c.Add(oneGiB).Start()
				c.Add(oneGiB).Start()
				useMiB(c, use)
				c.Run(time.Minute, unsized("large", 1, c.Nodes[1]), unsized("small", 1, c.Nodes[2]))
				c.Pass(time.Minute)
				c.Net.SetDelay(5*time.Millisecond, 5*time.Millisecond) // so that the auctions overlap
				c.Crash(c.Nodes[0])
				c.Pass(time.Minute)
				c.Settle(time.Minute, c.Live()...)
				if got := fmt.Sprint(winners(t, c.Nodes[1], jobs)); got != tt.want {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			})
		})
	}
}

func TestClusterSpreadsNewProject(t *testing.T) {
	options := peertest.Options{Nodes: 3, Capacity: api.Resources{CPUs: 16000, Memory: 8 << 30}}
	for name, reserved := range map[string]api.Resources{
		"as in Compose":  {CPUs: 10, Memory: 16 << 20},
		"as by orch run": api.NewJob().Resources,
		"stated":         {CPUs: 1600, Memory: 800 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
				use := map[string]api.Bytes{"a": 624, "b": 1200, "c": 1300}
				jobs := project(8, 800, use)
				useMiB(c, use)
				c.Run(time.Minute, unsized("a", 1, c.Nodes[0]), unsized("b", 1, c.Nodes[1]), unsized("c", 1, c.Nodes[2]))
				c.Pass(time.Minute)
				c.Net.SetDelay(5*time.Millisecond, 5*time.Millisecond) // so that the auctions overlap
				var writes errgroup.Group
				for _, j := range jobs {
					j.Resources = reserved
					writes.Go(func() error {
						_, err := c.Nodes[0].Agent.Submit(t.Context(), j, api.WriteOptions{})
						return err
					})
				}
				c.Did(nil, writes.Wait())
				c.Within(time.Minute, "all run", c.Exactly(3+len(jobs), c.Nodes))
				c.Pass(5 * time.Second)
				if got := winners(t, c.Nodes[0], jobs); min(got["n0"], got["n1"], got["n2"]) < 2 {
					t.Errorf("got %v, want at least 2 on each node", got)
				}
			})
		})
	}
}

// An update that fits nowhere beside what runs stays on its node, where the old instance will make room.
func TestClusterUpdateOverfillsNoOtherNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Capacity: oneGiB}, func(t *testing.T, c *peertest.Cluster) {
		useMiB(c, map[string]api.Bytes{"app": 700, "cache": 600})
		c.Run(time.Minute, unsized("cache", 1, c.Nodes[1]))
		app := unsized("app", 1, nil)
		c.Run(time.Minute, app)
		c.Pass(5 * time.Second)
		app.Command = []string{"run", "anew"}
		c.Put(c.Nodes[0], app, api.WriteOptions{})
		c.Pass(30 * time.Second)
		if got := peertest.LastAuction(t, c.Nodes[0], "app.0").Awards[0]; got.Epoch != 2 || got.NodeName != "n0" {
			t.Errorf("got attempt %d on %s, want 2 on n0", got.Epoch, got.NodeName)
		}
	})
}

func TestClusterCountsOtherPrograms(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Capacity: oneGiB}, func(_ *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, unsized("idle", 2, nil))
		desktop := c.Add(oneGiB)
		desktop.Configure = func(cfg *peer.Config) {
			cfg.Proc = fstest.MapFS{"meminfo": {Data: []byte("MemTotal: 1048576 kB\nMemAvailable: 51200 kB\n")}}
		}
		desktop.Start()
		c.Pass(4 * time.Minute)
		c.Holds("all name the programs", listOnly(c.Nodes,
			"memory_low node n1: node n1 is low on memory: 50MiB of 1GiB available; top consumers: programs outside orch (974MiB)"))
		c.Run(time.Minute, unsized("new", 1, nil))
		c.Holds("the node without tasks loses", peertest.Running(1, "new", c.Nodes[0]))
	})
}
