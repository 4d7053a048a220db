package monitor_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// attention returns the alerts of n.
func attention(n *peertest.Node) []api.Alert {
	n.Cluster.T.Helper()
	all, err := n.Agent.Alerts(n.Cluster.T.Context())
	testkit.Must(n.Cluster.T, err)
	return all
}

// listOnly is met when each of nodes has just the wanted alerts, each written as "kind about: sentence [command]" or its beginning.
func listOnly(nodes []*peertest.Node, want ...string) func() string {
	return peertest.OnEach(nodes, func(n *peertest.Node) string {
		all, err := n.Agent.Alerts(n.Cluster.T.Context())
		var got []string
		for _, a := range all {
			got = append(got, fmt.Sprintf("%s %s: %s [%s]", a.Kind, a.About, a.Message, a.Command))
		}
		if err != nil || !slices.EqualFunc(got, want, strings.HasPrefix) {
			return fmt.Sprintf("got %q, %v, want %q", got, err, want)
		}
		return ""
	})
}

// keeps fails the test unless ok is met at each second of the time d.
func keeps(c *peertest.Cluster, d time.Duration, what string, ok func() string) {
	c.T.Helper()
	for range d / time.Second {
		if why := ok(); why != "" {
			c.T.Fatalf("%s: %s", what, why)
		}
		c.Pass(time.Second)
	}
}

// sameAlerts is met when nodes have the alerts of was, with their ids and within two seconds of their beginnings.
func sameAlerts(nodes []*peertest.Node, was []api.Alert) func() string {
	return peertest.OnEach(nodes, func(n *peertest.Node) string {
		got, err := n.Agent.Alerts(n.Cluster.T.Context())
		same := func(a, b api.Alert) bool { return a.ID == b.ID && a.Since.Sub(b.Since).Abs() <= 2*time.Second }
		if err != nil || !slices.EqualFunc(got, was, same) {
			return fmt.Sprintf("got %+v, %v, want %+v", got, err, was)
		}
		return ""
	})
}

// A node that dies with forty tasks is one alert, which counts those that wait for it.
func TestClusterAlertOfDeadNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		dead, rest := c.Nodes[2], c.Nodes[:2]
		for i := range 4 {
			j := peertest.Service(fmt.Sprint("web", i), 10)
			j.Resources, j.Constraints = api.Resources{CPUs: 10, Memory: 1 << 20}, []string{"node.name==" + dead.Name}
			if i == 0 {
				j.OnPartition = "freeze"
			}
			c.Run(time.Minute, j)
		}
		c.Holds("all is well", listOnly(c.Nodes))
		c.Crash(dead)
		one := listOnly(rest, "node_away node n2: node n2 is unreachable and has 40 tasks (web0, web1, web2 and 1 more): "+
			"10 will not start elsewhere automatically, 30 will start elsewhere when a suitable node is available [orch ps -f node=n2]")
		c.Within(time.Minute, "the others name it", one)
		keeps(c, 3*time.Minute, "it stays one alert", peertest.AllOf(one, sameAlerts(rest, attention(rest[0]))))

		rest[0].Stop()
		rest[0].Start()
		c.Within(time.Minute, "a node that has restarted names it", func() string {
			if all, err := rest[0].Agent.Alerts(t.Context()); api.CodeOf(err) != api.NotReady && len(all) == 0 {
				t.Fatalf("Alerts = nothing, %v, want NotReady until the node knows", err)
			}
			return one()
		})
		dead.Start()
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
	})
}

// What is done on purpose raises nothing: a restart, a short reboot, a drain with a long stop, and a node that leaves.
func TestClusterAlertsNothingOfMaintenance(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 4))
		for i, n := range c.Nodes {
			n.Stop()
			keeps(c, time.Duration(i)*15*time.Second, n.Name+" is off", listOnly(c.Rest(n)))
			n.Start()
			keeps(c, 20*time.Second, n.Name+" starts", listOnly(c.Rest(n)))
		}
		drained, leaving, rest := c.Nodes[3], c.Nodes[2], c.Nodes[:2]
		c.Did(rest[0].Agent.DrainNode(t.Context(), drained.Name, api.Draining{}))
		keeps(c, 30*time.Second, "a node drains", listOnly(c.Nodes))
		drained.Stop()
		keeps(c, 3*time.Minute, "the drained node is off", listOnly(c.Live()))
		testkit.Must(t, leaving.Agent.Leave(t.Context(), false))
		keeps(c, 2*time.Minute, "a node leaves", listOnly(rest))
		c.ReapEnded()
	})
}

// A condition keeps its beginning on all nodes, and does not seem to end while its node is silent, restarts or is dead.
func TestClusterAlertOfLowDiskLasts(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		low, rest := c.Nodes[2], c.Nodes[:2]
		free := func(mib int64) { low.Agent.SetDisk(world.Disk{Free: mib << 20, Size: 1000 << 20}) }
		free(100)
		keeps(c, 15*time.Second, "a tenth is free", listOnly(c.Nodes))
		free(96)
		c.Within(10*time.Second, "all name the disk", listOnly(c.Nodes,
			"disk_low node n2: the disk of node n2 is nearly full: 96MiB of 1000MiB available; "+
				"check usage on that node with du or docker system df [orch volume ls -f node=n2]"))
		was := attention(low)
		lasts := sameAlerts(rest, was)

		free(120)
		keeps(c, 40*time.Second, "a little more is free", lasts)
		low.Agent.Mute(true)
		begun := time.Now()
		c.Holds("the node answers nothing", lasts)
		if time.Since(begun) > 0 {
			t.Errorf("the list took %v, want no wait for another node", time.Since(begun))
		}
		keeps(c, 20*time.Second, "the node answers nothing", lasts)
		low.Agent.Mute(false)
		low.Stop()
		keeps(c, 10*time.Second, "its agent is off", lasts)
		low.Start()
		keeps(c, 10*time.Second, "its next agent has not looked at the disk yet", lasts)
		free(64)
		keeps(c, 30*time.Second, "its next agent has looked", lasts)

		free(0)
		c.Within(10*time.Second, "all call it full",
			peertest.AllOf(lasts, listOnly(c.Nodes, "disk_low node n2: the disk of node n2 is full")))
		free(500)
		c.Within(10*time.Second, "all is well", listOnly(c.Nodes))

		free(64)
		c.Within(10*time.Second, "all name the disk", listOnly(c.Nodes, "disk_low"))
		c.Crash(low)
		c.Within(time.Minute, "the node is away too", listOnly(rest, "disk_low", "node_away"))
		c.Did(rest[0].Agent.RemoveNode(t.Context(), low.Name, api.NodeRemoval{}))
		c.Within(10*time.Second, "all is well", listOnly(rest))
	})
}

func TestClusterAlertOfClock(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		wrong := c.Nodes[1]
		wrong.SetClock(-10 * time.Hour)
		named := listOnly(c.Nodes, "clock_off node n1: the clock of node n1 is off by about 10h0m, so the node cannot create jobs: "+
			"correct its clock [timedatectl set-ntp true]")
		c.Within(90*time.Second, "all name the clock", named)
		keeps(c, 3*time.Minute, "it lasts", sameAlerts(c.Nodes, attention(wrong)))

		c.Nodes[0].Stop()
		c.Nodes[0].Start()
		c.Within(10*time.Second, "a node that has restarted is ready", peertest.Ready(c.Nodes))
		c.Holds("its first list has the alert", sameAlerts(c.Nodes[:1], attention(wrong)))
		wrong.SetClock(0)
		c.Within(20*time.Second, "all is well", listOnly(c.Nodes))
	})
}

// A broken link is one alert on all nodes. A node that is cut off from all says so, while the others say that it is away.
func TestClusterAlertOfCuts(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		lone := c.Nodes[3]
		c.Cut(lone, c.Nodes[0])
		c.Cut(lone, c.Nodes[1])
		named := listOnly(c.Nodes, "node_cut_off node n3: node n3 is up but has no connection to n0, n1:")
		c.Within(3*time.Minute, "all name the node", named)
		keeps(c, 2*time.Minute, "it lasts", named)
		c.Heal()
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))

		c.Split([]*peertest.Node{lone})
		c.Within(2*time.Minute, "each side says what it sees", peertest.AllOf(listOnly(c.Rest(lone), "node_away node n3"),
			listOnly([]*peertest.Node{lone}, "node_away node n0: node n0 is unreachable [orch nodes]", "node_away node n1",
				"node_away node n2",
				"node_cut_off node n3: node n3 can reach 0 of the 3 other nodes")))
		c.Heal()
		c.Within(2*time.Minute, "all is well", listOnly(c.Nodes))
	})
}

// The day for which versions may differ does not begin anew when agents restart. The test shortens it, by moving its beginning back.
func TestClusterAlertOfVersions(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		upgrade := func(n *peertest.Node) {
			n.Configure = func(cfg *peer.Config) { cfg.Version.Version = "v2" }
			c.Restart(n)
		}
		upgrade(c.Nodes[0])
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
		keeps(c, time.Minute, "an upgrade is under way", listOnly(c.Nodes))
		for _, n := range c.Nodes {
			n.Stop()
			file := filepath.Join(n.DataDir, "versions.vary")
			text, err := os.ReadFile(file)
			testkit.Must(t, err)
			since, err := time.Parse(time.RFC3339+"\n", string(text))
			testkit.Must(t, err)
			testkit.Write(t, file, since.Add(5*time.Minute-24*time.Hour).Format(time.RFC3339))
		}
		c.RestartAll()
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
		keeps(c, 2*time.Minute, "the day is not over", listOnly(c.Nodes))
		const named = "versions_vary cluster: nodes have been running different versions for more than a day (test on n1"
		c.Within(3*time.Minute, "the day is over", listOnly(c.Nodes, named))
		late := c.Add(peertest.EightCPUs)
		late.Start()
		c.Within(time.Minute, "a new node knows it too", sameAlerts(c.Nodes, attention(c.Nodes[0])))

		upgrade(c.Nodes[1])
		upgrade(late)
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
		c.Pass(10 * time.Second)
		if left, _ := filepath.Glob(filepath.Join(c.DataDirs(), "versions.vary")); len(left) > 0 {
			t.Errorf("%q are left, want the next upgrade to have its own day", left)
		}
	})
}

// The alarms of nodes are in the list: an engine that hangs, a clone, and tables that are lost.
func TestClusterAlertsOfAlarms(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		all, bad := c.Nodes, c.Nodes[1]
		bad.SetEngineFaults(peertest.EngineFaults{Hangs: true})
		c.Within(2*time.Minute, "all name the engine", listOnly(all, "engine_down node n1: a driver on node n1 is unavailable (process: "))
		lasts := sameAlerts(all[:1], attention(all[0]))
		bad.Stop()
		keeps(c, 10*time.Second, "its agent is off", lasts)
		bad.Start()
		keeps(c, 30*time.Second, "its agent starts", lasts)
		bad.SetEngineFaults(peertest.EngineFaults{})
		c.Within(time.Minute, "all is well", listOnly(all))

		clone := c.CopyOf(bad)
		clone.Start()
		c.Within(time.Minute, "all name the clone",
			listOnly(all, "node_twin node n1: another agent is using the key of node n1 at "+clone.Address()))
		c.Refused(api.NotReady, "is a clone")(clone.Agent.Alerts(t.Context()))
		clone.Stop()
		c.Nodes = all
		c.Within(2*time.Minute, "all is well", listOnly(all))

		for _, n := range all {
			n.DamageTable(func([]byte) []byte { return nil })
		}
		c.RestartAll()
		c.Within(2*time.Minute, "all name the tables", listOnly(all, "cluster_open cluster", "table_lost node n0", "table_lost node n1"))
		c.Did(all[0].Agent.SetIsolation(t.Context(), api.Isolation{Isolated: new(true)})) // nodes without containers keep no policy
		for _, n := range all {
			testkit.Must(t, os.Remove(filepath.Join(n.DataDir, "table.lost")))
		}
		c.Within(time.Minute, "all is well", listOnly(all))
	})
}

func TestClusterAlertOfJobsSetAside(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Retention = 3 * time.Minute
		c.Restart(c.Nodes...)
		c.Settle(time.Minute, c.Nodes...)
		c.Run(time.Minute, peertest.Service("old", 1))
		c.Pass(time.Second) // until the job is on all disks
		asked, away := c.Nodes[0], c.Nodes[2]
		c.Crash(away)
		c.Within(time.Minute, "the node is away", listOnly(c.Live(), "node_away"))
		c.RemoveJob(asked, "old")
		c.Did(asked.Agent.RemoveNode(t.Context(), away.Name, api.NodeRemoval{}))
		time.Sleep(c.Retention + 2*time.Minute)
		away.Join(asked)
		c.Within(2*time.Minute, "all name the job", listOnly(c.Nodes, "jobs_set_aside node n2: node n2 was down for a long time "+
			"and has set aside jobs that are unknown to the other nodes: old [orch recover --node n2]"))
		c.Did(asked.Agent.Restore(t.Context(), away.Name, api.Restoring{Job: "old"}, api.WriteOptions{}))
		c.Want["old"] = 1
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
	})
}

func TestClusterAlertOfFullTable(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.MaxRecords = 8
		c.Restart(c.Nodes[1])
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
		for i := range 10 {
			c.Did(c.Nodes[0].Agent.Submit(t.Context(), peertest.Service(fmt.Sprint("idle", i), 0), api.WriteOptions{}))
		}
		c.Within(time.Minute, "all name the table", listOnly(c.Nodes, "table_full node n1"))
		c.MaxRecords = 0
		c.Restart(c.Nodes[1])
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
	})
}

// While nothing changes, no node sends a report, however often users ask.
func TestClusterReportsOnlyChanges(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
		c.Pass(10 * time.Second)
		var got atomic.Int64
		counts := c.Nodes[0].Agent
		rpc.Report.Handle(counts.State().RPC, func(context.Context, alerts.Report) (alerts.Report, error) {
			got.Add(1)
			return alerts.Report{Boot: counts.Boot, Seq: 1}, nil
		})
		keeps(c, 2*time.Minute, "all is well", listOnly(c.Nodes))
		c.Holds("no report is sent", peertest.Is(got.Load, 0))

		for second := range int64(120) { // the disk fills, and the free bytes change all the time
			c.Nodes[1].Agent.SetDisk(world.Disk{Free: (900 - 5*second) << 20, Size: 10 << 30})
			c.Pass(time.Second)
		}
		c.Holds("the others name the disk", listOnly(c.Nodes[1:], "disk_low node n1"))
		c.Holds("one report is sent each half minute", peertest.Is(got.Load, 4))
	})
}

func TestClusterAlertOfUnreadableJob(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(time.Minute, peertest.Service("web", 1))
		table := c.Nodes[0].Agent.State().Table
		r, _ := table.Get(record.JobKey("web"))
		write := func(value []byte) {
			r.Value = value
			r.Stamp.Minor++
			testkit.Must(t, table.Put(t.Context(), r))
		}
		readable := r.Value
		write([]byte(`{"format":99}`))
		c.Pass(9 * time.Minute)
		c.Holds("an upgrade may be under way", listOnly(c.Nodes))
		c.Within(2*time.Minute, "all name the job",
			listOnly(c.Nodes, "jobs_unreadable node n0: node n0 cannot read some jobs (web)", "jobs_unreadable node n1"))
		write(readable)
		c.Within(time.Minute, "all is well", listOnly(c.Nodes))
	})
}

func TestClusterAlertOfOtherSecret(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		r := &peertest.Rekeys{Cluster: c}
		r.Listen()
		c.Did(c.Nodes[0].Agent.Rotate(t.Context(), api.Rotation{Without: []string{"n2"}}))
		r.CarryOut(time.Minute)
		c.Within(4*time.Minute, "the node without the secret says so",
			listOnly(c.Nodes[2:], "other_secret node n2", "node_away node n0", "node_away node n1", "node_cut_off node n2"))
		c.Holds("the others only miss it", listOnly(c.Nodes[:2], "node_away node n2"))
		c.Nodes[2].Stop()
	})
}
