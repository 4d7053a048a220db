package loop_test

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

// runsAlone fails the test if two instances of a task of the job ever ran at once. If stays is true, it
// also fails if a task ever ran on two nodes.
func runsAlone(c *peertest.Cluster, job string, stays bool) {
	c.T.Helper()
	running, home := map[string]string{}, map[string]api.NodeID{}
	for _, h := range c.History() {
		slot := h.Labels.Task().Slot()
		switch {
		case h.Labels.Job != job:
		case h.Event == fake.Ended && running[slot] == h.ID:
			delete(running, slot)
		case h.Event == fake.Ran:
			if other := running[slot]; other != "" {
				c.T.Errorf("at %s %s started while %s still ran", peertest.TimeOfDay(h.At), h.ID, other)
			}
			if was := home[slot]; stays && was != "" && was != h.Labels.Node {
				c.T.Errorf("at %s %s started on %s, but its data is on %s", peertest.TimeOfDay(h.At), h.ID, h.Labels.Node.Short(),
					was.Short())
			}
			running[slot], home[slot] = h.ID, h.Labels.Node
		}
	}
}

// A task that writes to a directory of its node runs only there, one instance at a time, through
// updates, a drain and restarts of the agent. When the node dies, the task waits for it.
func TestClusterDataHasOneWriter(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: time.Second, StopTakes: 2 * time.Second})
		c.Run(30*time.Second, peertest.Database(2))
		owner := c.OwnerOf("pg.0")
		asked := c.Rest(owner)[0]

		next := peertest.Database(2)
		next.Env = map[string]string{"X": "1"}
		c.Did(asked.Agent.Put(t.Context(), next, api.WriteOptions{}))
		c.Settle(time.Minute, c.Nodes...)

		c.Did(asked.Agent.DrainNode(t.Context(), owner.Name, api.Draining{}))
		c.Says("pg.0", func(t api.Task) bool {
			return t.State == api.Running && t.Home == owner.ID &&
				strings.Contains(t.Stays, owner.Name+" has the task's data (/d/pg)") &&
				strings.Contains(t.Stays, "orch move pg.0 NODE")
		})
		// A draining node still runs new versions of the tasks whose data it has.
		next.Env = map[string]string{"X": "2"}
		c.Did(asked.Agent.Put(t.Context(), next, api.WriteOptions{}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Epoch == 3 && t.Node == owner.ID })
		c.Says("pg.1", func(t api.Task) bool { return t.State == api.Running && t.Epoch == 3 })
		c.Did(owner.Agent.ResumeNode(t.Context(), "self"))

		c.Crash(owner)
		c.Says("pg.0", func(t api.Task) bool {
			return t.State == api.Lost &&
				strings.Contains(t.Reason, owner.Name+" has the task's data (/d/pg) and has been unreachable since 2000-") &&
				strings.Contains(t.Reason, "orch move pg.0 ")
		})
		c.NoStarts(time.Minute, "while the node with its data is away")
		owner.Start()
		c.Settle(time.Minute, c.Nodes...)
		runsAlone(c, "pg", true)
	})
}

// The cluster remembers which node has a task's data even after the job was removed, so a new job
// of that name runs there. A user can move the task to another node.
func TestClusterFindsDataAgain(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(30*time.Second, peertest.Database(1))
		owner := c.OwnerOf("pg.0")
		c.Did(owner.Agent.Remove(t.Context(), "pg", api.WriteOptions{}))
		c.Within(time.Minute, "the job is gone", c.Exactly(0, c.Nodes))
		c.Submit(c.Nodes[1], peertest.Database(1))
		c.Settle(30*time.Second, c.Nodes...)
		if now := c.OwnerOf("pg.0"); now != owner {
			t.Errorf("the task's data is on %s, but it runs on %s", owner.Name, now.Name)
		}
		runsAlone(c, "pg", true)

		other := c.Rest(owner)[0]
		// While the node with its data is alive, a move has to name a node.
		c.Refused(api.NotMovable)(other.Agent.MoveTask(t.Context(), "pg.0", api.Moving{}))
		c.Did(other.Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: other.Name}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == other.ID && t.Home == other.ID })

		c.Crash(other)
		c.Says("pg.0", func(t api.Task) bool { return strings.Contains(t.Reason, "has been unreachable since") })
		there := c.Rest(owner, other)[0]
		refused := c.Refused(api.NotMovable)(owner.Agent.MoveTask(t.Context(), "pg.0", api.Moving{}))
		for _, want := range []string{owner.Name + " has an old copy of the task's data (/d/pg), last used ",
			"to start with that data, run: orch move pg.0 " + owner.Name,
			"without the data, run: orch move pg.0 " + there.Name} {
			if !strings.Contains(refused.Detail+"; "+refused.Hint, want) {
				t.Errorf("moving the task to any node, although one has old data: %v (%s), want %q", refused, refused.Hint, want)
			}
		}
		c.Did(owner.Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: there.Name, WithoutData: true}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == there.ID && t.Home == there.ID })
		other.Start()
		c.Settle(time.Minute, c.Nodes...)
		if now := c.OwnerOf("pg.0"); now != there {
			t.Errorf("after the lost node returned, the task runs on %s, want %s", now.Name, there.Name)
		}
		c.Did(other.Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: owner.Name}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == owner.ID && t.Home == owner.ID })
		runsAlone(c, "pg", false)
	})
}

// A task with data is bound to a node only once it has run there. If it cannot start on one node, it can still
// start on another.
func TestClusterFailedStartBindsNoData(t *testing.T) {
	for _, v := range []api.Volume{{Type: "bind", Source: "/d/pg", Target: "/data"}, {Type: "volume", Source: "pg", Target: "/data"}} {
		t.Run(v.Type, func(t *testing.T) { failedStartBindsNothing(t, v) })
	}
}

func failedStartBindsNothing(t *testing.T, v api.Volume) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		job := peertest.Database(1)
		job.Resources.CPUs, job.Volumes = 6000, []api.Volume{v}
		first := peertest.Container("web", "web", 1) // leaves room for pg on one node only
		first.Resources.CPUs = 6000
		c.Run(30*time.Second, first)
		full := c.OwnerOf("web.0")
		broken := c.Rest(full)[0]
		broken.SetEngineFaults(peertest.EngineFaults{StartErr: errors.New("port 80 is taken")})
		c.Submit(c.Nodes[0], job)
		c.Says("pg.0", func(t api.Task) bool { return t.Failures > 0 && t.Home == "" })
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "web", api.WriteOptions{}))
		c.Says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == full.ID && t.Home == full.ID })
	})
}

// Directories that are shared over the network, or named by --scratch, do not bind a task to its
// node. During a drain it moves like any other task.
func TestClusterSharedMountsBindNothing(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		for _, n := range c.Nodes {
			n.Engine.Share("/mnt/nfs")
		}
		cache, nfs := peertest.Database(1), peertest.Database(1)
		cache.Name, cache.Scratch = "cache", []string{"/data"}
		nfs.Name, nfs.Volumes = "nfs", []api.Volume{{Source: "/mnt/nfs", Target: "/data"}}
		for _, j := range []api.Job{cache, nfs} {
			c.Run(30*time.Second, j)
			owner := c.OwnerOf(j.Name + ".0")
			c.Did(owner.Agent.DrainNode(t.Context(), "self", api.Draining{}))
			c.Says(j.Name+".0", func(t api.Task) bool { return t.State == api.Running && t.Node != owner.ID })
			c.Did(owner.Agent.ResumeNode(t.Context(), "self"))
		}
		runsAlone(c, "nfs", false)
	})
}

// Some tasks cannot run beside their new version, since both need the same port or directory. The
// old instance then stops only when the new image has been fetched, so a typo in the image's name does
// not end the service.
func TestClusterFetchesBeforeItStops(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		for _, n := range c.Nodes {
			n.Engine.SetImage("typo", false)
			n.Engine.Script = func(s runtime.Spec) fake.Behaviour {
				b := fake.Behaviour{PullTakes: 5 * time.Second}
				if s.Image == "typo" {
					b.PullErr = errors.New("no such image")
				}
				return b
			}
		}
		web := peertest.Container("web", "web", 2) // one on each node, so that neither can move
		web.Ports = []api.Port{{Target: 80, Published: 80}}
		for _, j := range []api.Job{web, peertest.Database(1)} {
			c.Run(30*time.Second, j)
			begun := c.Now()
			wrong := j
			wrong.Image = "typo"
			c.Did(c.Nodes[0].Agent.Put(t.Context(), wrong, api.WriteOptions{}))
			c.Says(j.Name+".0", func(t api.Task) bool {
				return strings.HasPrefix(t.Reason, api.NotYetReplaced) &&
					strings.Contains(t.Reason, "is pulling typo first (") && t.Stays == ""
			})
			c.Says(j.Name+".0", func(t api.Task) bool { return t.State == api.Running && strings.Contains(t.Stays, "no such image") })
			c.Pass(time.Minute)
			if i := slices.IndexFunc(c.History(),
				func(h peertest.Entry) bool { return h.At.After(begun) && h.Event == fake.Ended }); i >= 0 {
				t.Errorf("%s was stopped for an image that does not exist", c.History()[i].ID)
			}
			right := j
			right.Image, right.Pull = "better", "always"
			c.Did(c.Nodes[0].Agent.Put(t.Context(), right, api.WriteOptions{}))
			c.Settle(time.Minute, c.Nodes...)
		}
		runsAlone(c, "pg", true)
	})
}

// After a boot, the disk with the data of a task is mounted late. The task waits for it, also if its agent has
// restarted again meanwhile, or until a user says that the data are in the directory now.
func TestClusterWaitsForADisk(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		for _, n := range c.Nodes {
			n.Engine.Mount("/d", true)
		}
		c.Run(30*time.Second, peertest.Database(1))
		owner := c.OwnerOf("pg.0")
		reboot := func() {
			c.Crash(owner)
			owner.Engine.Mount("/d", false)
			time.Sleep(5 * time.Second)
			owner.Start()
			c.Says("pg.0", func(t api.Task) bool {
				return t.State != api.Running && strings.Contains(t.Reason, "nothing is mounted at /d") &&
					strings.Contains(t.Reason, "orch move pg.0 "+owner.Name)
			})
			c.NoStarts(time.Minute, "while the disk is not mounted")
		}
		reboot()
		owner.Engine.Mount("/d", true)
		c.Settle(time.Minute, c.Nodes...)

		reboot()
		c.Did(c.Rest(owner)[0].Agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: owner.Name}))
		c.Settle(time.Minute, c.Nodes...)
		runsAlone(c, "pg", true)
	})
}
