package peer_test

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
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// attention returns the alerts of n.
func (n *node) attention() []api.Alert {
	n.c.t.Helper()
	all, err := n.agent.Alerts(n.c.t.Context())
	testkit.Must(n.c.t, err)
	return all
}

// listOnly is met when each of nodes has just the wanted alerts, each written as "kind about: sentence [command]" or its beginning.
func listOnly(nodes []*node, want ...string) func() string {
	return onEach(nodes, func(n *node) string {
		all, err := n.agent.Alerts(n.c.t.Context())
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
func (c *cluster) keeps(d time.Duration, what string, ok func() string) {
	c.t.Helper()
	for range d / time.Second {
		if why := ok(); why != "" {
			c.t.Fatalf("%s: %s", what, why)
		}
		c.pass(time.Second)
	}
}

// sameAlerts is met when nodes have the alerts of was, with their ids and within two seconds of their beginnings.
func sameAlerts(nodes []*node, was []api.Alert) func() string {
	return onEach(nodes, func(n *node) string {
		got, err := n.agent.Alerts(n.c.t.Context())
		same := func(a, b api.Alert) bool { return a.ID == b.ID && a.Since.Sub(b.Since).Abs() <= 2*time.Second }
		if err != nil || !slices.EqualFunc(got, was, same) {
			return fmt.Sprintf("got %+v, %v, want %+v", got, err, was)
		}
		return ""
	})
}

// A node that dies with forty tasks is one alert, which counts those that wait for it.
func TestClusterAlertOfDeadNode(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		dead, rest := c.nodes[2], c.nodes[:2]
		for i := range 4 {
			j := service(fmt.Sprint("web", i), 10)
			j.Resources, j.Constraints = api.Resources{CPUs: 10, Memory: 1 << 20}, []string{"node.name==" + dead.name}
			if i == 0 {
				j.OnPartition = "freeze"
			}
			c.run(time.Minute, j)
		}
		c.holds("all is well", listOnly(c.nodes))
		c.crash(dead)
		one := listOnly(rest, "node_away node n2: node n2 does not answer, and has 40 tasks (web0, web1, web2 and 1 more): "+
			"10 will not start elsewhere unless you decide so, 30 will start elsewhere when a node can take over [orch ps -f node=n2]")
		c.within(time.Minute, "the others name it", one)
		c.keeps(3*time.Minute, "it stays one alert", allOf(one, sameAlerts(rest, rest[0].attention())))

		rest[0].stop()
		rest[0].start(false)
		c.within(time.Minute, "a node that has restarted names it", func() string {
			if all, err := rest[0].agent.Alerts(t.Context()); api.CodeOf(err) != api.NotReady && len(all) == 0 {
				t.Fatalf("Alerts = nothing, %v, want NotReady until the node knows", err)
			}
			return one()
		})
		dead.start(false)
		c.within(time.Minute, "all is well", listOnly(c.nodes))
	})
}

// What is done on purpose raises nothing: a restart, a short reboot, a drain with a long stop, and a node that leaves.
func TestClusterAlertsNothingOfMaintenance(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(time.Minute, service("web", 4))
		for i, n := range c.nodes {
			n.stop()
			c.keeps(time.Duration(i)*15*time.Second, n.name+" is off", listOnly(c.rest(n)))
			n.start(false)
			c.keeps(20*time.Second, n.name+" starts", listOnly(c.rest(n)))
		}
		drained, leaving, rest := c.nodes[3], c.nodes[2], c.nodes[:2]
		c.did(rest[0].agent.DrainNode(t.Context(), drained.name, api.Draining{}))
		c.keeps(30*time.Second, "a node drains", listOnly(c.nodes))
		drained.stop()
		c.keeps(3*time.Minute, "the drained node is off", listOnly(c.live()))
		testkit.Must(t, leaving.agent.Leave(t.Context(), false))
		c.keeps(2*time.Minute, "a node leaves", listOnly(rest))
		c.reapEnded()
	})
}

// A condition keeps its beginning on all nodes, and does not seem to end while its node is silent, restarts or is dead.
func TestClusterAlertOfLowDiskLasts(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		low, rest := c.nodes[2], c.nodes[:2]
		free := func(mib int64) { low.agent.SetDisk(world.Disk{Free: mib << 20, Size: 1000 << 20}) }
		free(100)
		c.keeps(15*time.Second, "a tenth is free", listOnly(c.nodes))
		free(96)
		c.within(10*time.Second, "all name the disk", listOnly(c.nodes,
			"disk_low node n2: the disk of node n2 is nearly full: 96MiB of 1000MiB are free; docker system df and du there show what takes the room "+
				"[orch volume ls -f node=n2]"))
		was := low.attention()
		lasts := sameAlerts(rest, was)

		free(120)
		c.keeps(40*time.Second, "a little more is free", lasts)
		low.agent.host.mute.Store(true)
		begun := time.Now()
		if c.holds("the node answers nothing", lasts); time.Since(begun) > 0 {
			t.Errorf("the list took %v, want no wait for another node", time.Since(begun))
		}
		c.keeps(20*time.Second, "the node answers nothing", lasts)
		low.agent.host.mute.Store(false)
		low.stop()
		c.keeps(10*time.Second, "its agent is off", lasts)
		low.start(false)
		c.keeps(10*time.Second, "its next agent has not looked at the disk yet", lasts)
		free(64)
		c.keeps(30*time.Second, "its next agent has looked", lasts)

		free(0)
		c.within(10*time.Second, "all call it full", allOf(lasts, listOnly(c.nodes, "disk_low node n2: the disk of node n2 is full")))
		free(500)
		c.within(10*time.Second, "all is well", listOnly(c.nodes))

		free(64)
		c.within(10*time.Second, "all name the disk", listOnly(c.nodes, "disk_low"))
		c.crash(low)
		c.within(time.Minute, "the node is away too", listOnly(rest, "disk_low", "node_away"))
		c.did(rest[0].agent.RemoveNode(t.Context(), low.name))
		c.within(10*time.Second, "all is well", listOnly(rest))
	})
}

func TestClusterAlertOfClock(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		wrong := c.nodes[1]
		c.clocks.Store(wrong.id, -10*time.Hour)
		named := listOnly(c.nodes, "clock_off node n1: the clock of node n1 is about 10h0m off from the others, so it creates no jobs: "+
			"set it on that machine [timedatectl set-ntp true]")
		c.within(90*time.Second, "all name the clock", named)
		c.keeps(3*time.Minute, "it lasts", sameAlerts(c.nodes, wrong.attention()))

		c.nodes[0].stop()
		c.nodes[0].start(false)
		c.within(10*time.Second, "a node that has restarted is ready", ready(c.nodes))
		c.holds("its first list has the alert", sameAlerts(c.nodes[:1], wrong.attention()))
		c.clocks.Delete(wrong.id)
		c.within(20*time.Second, "all is well", listOnly(c.nodes))
	})
}

// A broken link is one alert on all nodes. A node that is cut off from all says so, while the others say that it is away.
func TestClusterAlertOfCuts(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		lone := c.nodes[3]
		c.cut(lone, c.nodes[0])
		c.cut(lone, c.nodes[1])
		named := listOnly(c.nodes, "node_cut_off node n3: node n3 lives, and has no connection to n0, n1:")
		c.within(3*time.Minute, "all name the node", named)
		c.keeps(2*time.Minute, "it lasts", named)
		c.heal()
		c.within(time.Minute, "all is well", listOnly(c.nodes))

		c.split([]*node{lone})
		c.within(2*time.Minute, "each side says what it sees", allOf(listOnly(c.rest(lone), "node_away node n3"),
			listOnly([]*node{lone}, "node_away node n0: node n0 does not answer [orch nodes]", "node_away node n1", "node_away node n2",
				"node_cut_off node n3: node n3 reaches 0 of the 3 other members")))
		c.heal()
		c.within(2*time.Minute, "all is well", listOnly(c.nodes))
	})
}

// The day for which versions may differ does not begin anew when agents restart. The test shortens it, by moving its beginning back.
func TestClusterAlertOfVersions(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		upgrade := func(n *node) {
			n.flags = func(cfg *peer.Config) { cfg.Version.Version = "v2" }
			c.restart(n)
		}
		upgrade(c.nodes[0])
		c.within(time.Minute, "all is well", listOnly(c.nodes))
		c.keeps(time.Minute, "an upgrade is under way", listOnly(c.nodes))
		for _, n := range c.nodes {
			n.stop()
			file := filepath.Join(n.path, "versions.vary")
			text, err := os.ReadFile(file)
			testkit.Must(t, err)
			since, err := time.Parse(time.RFC3339+"\n", string(text))
			testkit.Must(t, err)
			testkit.Write(t, file, since.Add(5*time.Minute-24*time.Hour).Format(time.RFC3339))
		}
		c.restartAll()
		c.within(time.Minute, "all is well", listOnly(c.nodes))
		c.keeps(2*time.Minute, "the day is not over", listOnly(c.nodes))
		const named = "versions_vary cluster: the members have run different versions for more than a day (test on n1"
		c.within(3*time.Minute, "the day is over", listOnly(c.nodes, named))
		late := c.add(eightCPUs)
		late.start(false)
		c.within(time.Minute, "a new node knows it too", sameAlerts(c.nodes, c.nodes[0].attention()))

		upgrade(c.nodes[1])
		upgrade(late)
		c.within(time.Minute, "all is well", listOnly(c.nodes))
		c.pass(10 * time.Second)
		if left, _ := filepath.Glob(filepath.Join(c.dir, "*", "versions.vary")); len(left) > 0 {
			t.Errorf("%q are left, want the next upgrade to have its own day", left)
		}
	})
}

// The alarms of nodes are in the list: an engine that hangs, a clone, and tables that are lost.
func TestClusterAlertsOfAlarms(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		all, bad := c.nodes, c.nodes[1]
		bad.mood.set(true, 0, nil)
		c.within(2*time.Minute, "all name the engine", listOnly(all, "engine_down node n1: a driver of node n1 does not work (process: "))
		lasts := sameAlerts(all[:1], all[0].attention())
		bad.stop()
		c.keeps(10*time.Second, "its agent is off", lasts)
		bad.start(false)
		c.keeps(30*time.Second, "its agent starts", lasts)
		bad.mood.set(false, 0, nil)
		c.within(time.Minute, "all is well", listOnly(all))

		clone := c.copyOf(bad)
		clone.start(false)
		c.within(time.Minute, "all name the clone",
			listOnly(all, "node_twin node n1: another agent has the key of node n1, at "+clone.address()))
		c.refused(api.NotReady, "is a clone")(clone.agent.Alerts(t.Context()))
		clone.stop()
		c.nodes = all
		c.within(2*time.Minute, "all is well", listOnly(all))

		for _, n := range all {
			n.damage(damages["it is gone"])
		}
		c.restartAll()
		c.within(2*time.Minute, "all name the tables", listOnly(all, "table_lost node n0", "table_lost node n1"))
		for _, n := range all {
			testkit.Must(t, os.Remove(filepath.Join(n.path, "table.lost")))
		}
		c.within(time.Minute, "all is well", listOnly(all))
	})
}

func TestClusterAlertOfJobsSetAside(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.retention = 3 * time.Minute
		c.restart(c.nodes...)
		c.settle(time.Minute, c.nodes...)
		c.run(time.Minute, service("old", 1))
		c.pass(time.Second) // until the job is on all disks
		asked, away := c.nodes[0], c.nodes[2]
		c.crash(away)
		c.within(time.Minute, "the node is away", listOnly(c.live(), "node_away"))
		c.remove(asked, "old")
		c.did(asked.agent.RemoveNode(t.Context(), away.name))
		time.Sleep(c.retention + 2*time.Minute)
		c.restartAll()
		c.within(2*time.Minute, "all name the job", listOnly(c.nodes, "jobs_set_aside node n2: node n2 was away for long, "+
			"and has set aside jobs that the others do not know: old [orch recover --node n2]"))
		c.did(asked.agent.Restore(t.Context(), away.name, api.Restoring{Job: "old"}, api.WriteOptions{}))
		c.want["old"] = 1
		c.within(time.Minute, "all is well", listOnly(c.nodes))
	})
}

func TestClusterAlertOfFullTable(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		c.maxRecords = 8
		c.restart(c.nodes[1])
		c.within(time.Minute, "all is well", listOnly(c.nodes))
		for i := range 10 {
			c.did(c.nodes[0].agent.Submit(t.Context(), service(fmt.Sprint("idle", i), 0), api.WriteOptions{}))
		}
		c.within(time.Minute, "all name the table", listOnly(c.nodes, "table_full node n1"))
		c.maxRecords = 0
		c.restart(c.nodes[1])
		c.within(time.Minute, "all is well", listOnly(c.nodes))
	})
}

// While nothing changes, no node sends a report, however often users ask. One of an earlier release is asked once.
func TestClusterReportsOnlyChanges(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.within(time.Minute, "all is well", listOnly(c.nodes))
		c.pass(10 * time.Second)
		var got, refused atomic.Int64
		counts, old, rest := c.nodes[0].agent, c.nodes[3], c.nodes[:3]
		rpc.Report.Handle(counts.State().RPC, func(context.Context, alerts.Report) (alerts.Report, error) {
			got.Add(1)
			return alerts.Report{Boot: counts.Boot, Seq: 1}, nil
		})
		rpc.Report.Handle(old.agent.State().RPC, func(context.Context, alerts.Report) (alerts.Report, error) {
			refused.Add(1)
			return alerts.Report{}, api.Errorf(api.BadRequest, "node %s does not know the question %q", old.name, rpc.Report)
		})
		c.keeps(2*time.Minute, "all is well", listOnly(c.nodes))
		c.holds("no report is sent", is(got.Load, 0))

		for second := range int64(120) { // the disk fills, and the free bytes change all the time
			c.nodes[1].agent.SetDisk(world.Disk{Free: (900 - 5*second) << 20, Size: 10 << 30})
			c.pass(time.Second)
		}
		c.holds("the others name the disk", listOnly(rest[1:], "disk_low node n1"))
		c.holds("one report is sent each half minute", is(got.Load, 4))
		c.holds("the earlier release is asked once", is(refused.Load, 1))
	})
}
