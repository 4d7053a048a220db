package peer_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// database returns a job whose tasks write to a directory of their node.
func database(replicas int) api.Job {
	j := container("pg", "postgres", replicas)
	j.Volumes = []api.Volume{{Source: "/d/pg", Target: "/data"}}
	return j
}

// alone fails the test if two instances of a task of the job ever ran at once. If stays is true, it
// also fails if a task ever ran on two nodes.
func (c *cluster) alone(job string, stays bool) {
	c.t.Helper()
	running, home := map[string]string{}, map[string]api.NodeID{}
	for _, h := range c.history() {
		slot := h.Labels.Task().Slot()
		switch {
		case h.Labels.Job != job:
		case h.Event == fake.Ended && running[slot] == h.ID:
			delete(running, slot)
		case h.Event == fake.Ran:
			if other := running[slot]; other != "" {
				c.t.Errorf("at %s %s started while %s still ran", clock(h.At), h.ID, other)
			}
			if was := home[slot]; stays && was != "" && was != h.Labels.Node {
				c.t.Errorf("at %s %s started on %s, but its data is on %s", clock(h.At), h.ID, h.Labels.Node.Short(), was.Short())
			}
			running[slot], home[slot] = h.ID, h.Labels.Node
		}
	}
}

// A task that writes to a directory of its node runs only there, one instance at a time, through
// updates, a drain and restarts of the agent. When the node dies, the task waits for it.
func TestClusterDataHasOneWriter(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: time.Second, StopTakes: 2 * time.Second})
		c.run(30*time.Second, database(2))
		owner := c.ownerOf("pg.0")
		asked := c.rest(owner)[0]

		next := database(2)
		next.Env = map[string]string{"X": "1"}
		c.did(asked.agent.Put(t.Context(), next, api.WriteOptions{}))
		c.settle(time.Minute, c.nodes...)

		c.did(asked.agent.DrainNode(t.Context(), owner.name, api.Draining{}))
		c.says("pg.0", func(t api.Task) bool {
			return t.State == api.Running && t.Home == owner.id && strings.Contains(t.Stays, owner.name+" has its data (/d/pg)") &&
				strings.Contains(t.Stays, "orch move pg.0 NODE")
		})
		// A draining node still runs new versions of the tasks whose data it has.
		next.Env = map[string]string{"X": "2"}
		c.did(asked.agent.Put(t.Context(), next, api.WriteOptions{}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Epoch == 3 && t.Node == owner.id })
		c.says("pg.1", func(t api.Task) bool { return t.State == api.Running && t.Epoch == 3 })
		c.did(owner.agent.ResumeNode(t.Context(), "self"))

		c.crash(owner)
		c.says("pg.0", func(t api.Task) bool {
			return t.State == api.Lost && strings.Contains(t.Reason, owner.name+" has its data (/d/pg), and has been away since 2000-") &&
				strings.Contains(t.Reason, "orch move pg.0 ")
		})
		c.noStarts(time.Minute, "while the node with its data is away")
		owner.start(false)
		c.settle(time.Minute, c.nodes...)
		c.alone("pg", true)
	})
}

// The cluster remembers which node has a task's data even after the job was removed, so a new job
// of that name runs there. A user can move the task to another node.
func TestClusterFindsDataAgain(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(30*time.Second, database(1))
		owner := c.ownerOf("pg.0")
		c.did(owner.agent.Remove(t.Context(), "pg", api.WriteOptions{}))
		c.within(time.Minute, "the job is gone", c.exactly(0, c.nodes))
		c.submit(c.nodes[1], database(1))
		c.settle(30*time.Second, c.nodes...)
		if now := c.ownerOf("pg.0"); now != owner {
			t.Errorf("the task's data is on %s, but it runs on %s", owner.name, now.name)
		}
		c.alone("pg", true)

		other := c.rest(owner)[0]
		// While the node with its data is alive, a move has to name a node.
		c.refused(api.NotMovable)(other.agent.MoveTask(t.Context(), "pg.0", api.Moving{}))
		c.did(other.agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: other.name}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == other.id && t.Home == other.id })

		c.crash(other)
		c.says("pg.0", func(t api.Task) bool { return strings.Contains(t.Reason, "has been away since") })
		there := c.rest(owner, other)[0]
		refused := c.refused(api.NotMovable)(owner.agent.MoveTask(t.Context(), "pg.0", api.Moving{}))
		for _, want := range []string{owner.name + " has an old copy of its data (/d/pg), last used ",
			"orch move pg.0 " + owner.name + " starts it with that copy", "orch move pg.0 " + there.name + " starts it without"} {
			if !strings.Contains(refused.Detail+"; "+refused.Hint, want) {
				t.Errorf("moving the task to any node, although one has old data: %v (%s), want %q", refused, refused.Hint, want)
			}
		}
		c.did(owner.agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: there.name}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == there.id && t.Home == there.id })
		other.start(false)
		c.settle(time.Minute, c.nodes...)
		if now := c.ownerOf("pg.0"); now != there {
			t.Errorf("after the lost node returned, the task runs on %s, want %s", now.name, there.name)
		}
		c.did(other.agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: owner.name}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == owner.id && t.Home == owner.id })
		c.alone("pg", false)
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
	inClusterOf(t, "docker", 2, eightCPUs, func(t *testing.T, c *cluster) {
		job := database(1)
		job.Resources.CPUs, job.Volumes = 6000, []api.Volume{v}
		first := container("web", "web", 1) // leaves room for pg on one node only
		first.Resources.CPUs = 6000
		c.run(30*time.Second, first)
		full := c.ownerOf("web.0")
		broken := c.rest(full)[0]
		broken.mood.set(false, 0, errors.New("port 80 is taken"))
		c.submit(c.nodes[0], job)
		c.says("pg.0", func(t api.Task) bool { return t.Failures > 0 && t.Home == "" })
		c.did(c.nodes[0].agent.Remove(t.Context(), "web", api.WriteOptions{}))
		c.says("pg.0", func(t api.Task) bool { return t.State == api.Running && t.Node == full.id && t.Home == full.id })
	})
}

// Directories that are shared over the network, or named by --scratch, do not bind a task to its
// node. During a drain it moves like any other task.
func TestClusterSharedMountsBindNothing(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		for _, n := range c.nodes {
			n.engine.Share("/mnt/nfs")
		}
		cache, nfs := database(1), database(1)
		cache.Name, cache.Scratch = "cache", []string{"/data"}
		nfs.Name, nfs.Volumes = "nfs", []api.Volume{{Source: "/mnt/nfs", Target: "/data"}}
		for _, j := range []api.Job{cache, nfs} {
			c.run(30*time.Second, j)
			owner := c.ownerOf(j.Name + ".0")
			c.did(owner.agent.DrainNode(t.Context(), "self", api.Draining{}))
			c.says(j.Name+".0", func(t api.Task) bool { return t.State == api.Running && t.Node != owner.id })
			c.did(owner.agent.ResumeNode(t.Context(), "self"))
		}
		c.alone("nfs", false)
	})
}

// Some tasks cannot run beside their new version, since both need the same port or directory. The
// old instance then stops only when the new image has been fetched, so a typo in the image's name does
// not end the service.
func TestClusterFetchesBeforeItStops(t *testing.T) {
	inClusterOf(t, "docker", 2, eightCPUs, func(t *testing.T, c *cluster) {
		for _, n := range c.nodes {
			n.engine.SetImage("typo", false)
			n.engine.Script = func(s runtime.Spec) fake.Behaviour {
				b := fake.Behaviour{PullTakes: 5 * time.Second}
				if s.Image == "typo" {
					b.PullErr = errors.New("no such image")
				}
				return b
			}
		}
		web := container("web", "web", 2) // one on each node, so that neither can move
		web.Ports = []api.Port{{Target: 80, Published: 80}}
		for _, j := range []api.Job{web, database(1)} {
			c.run(30*time.Second, j)
			begun := c.now()
			wrong := j
			wrong.Image = "typo"
			c.did(c.nodes[0].agent.Put(t.Context(), wrong, api.WriteOptions{}))
			c.says(j.Name+".0", func(t api.Task) bool {
				return strings.HasPrefix(t.Reason, api.NotYetReplaced) &&
					strings.Contains(t.Reason, "fetches typo first (") && t.Stays == ""
			})
			c.says(j.Name+".0", func(t api.Task) bool { return t.State == api.Running && strings.Contains(t.Stays, "no such image") })
			c.pass(time.Minute)
			if i := slices.IndexFunc(c.history(), func(h happened) bool { return h.At.After(begun) && h.Event == fake.Ended }); i >= 0 {
				t.Errorf("%s was stopped for an image that does not exist", c.history()[i].ID)
			}
			right := j
			right.Image, right.Pull = "better", "always"
			c.did(c.nodes[0].agent.Put(t.Context(), right, api.WriteOptions{}))
			c.settle(time.Minute, c.nodes...)
		}
		c.alone("pg", true)
	})
}

// After a boot, the disk with the data of a task is mounted late. The task waits for it, also if its agent has
// restarted again meanwhile, or until a user says that the data are in the directory now.
func TestClusterWaitsForADisk(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		for _, n := range c.nodes {
			n.engine.Mount("/d", true)
		}
		c.run(30*time.Second, database(1))
		owner := c.ownerOf("pg.0")
		reboot := func() {
			c.crash(owner)
			owner.engine.Mount("/d", false)
			time.Sleep(5 * time.Second)
			owner.start(false)
			c.says("pg.0", func(t api.Task) bool {
				return t.State != api.Running && strings.Contains(t.Reason, "nothing is mounted at /d") &&
					strings.Contains(t.Reason, "orch move pg.0 "+owner.name)
			})
			c.noStarts(time.Minute, "while the disk is not mounted")
		}
		reboot()
		owner.engine.Mount("/d", true)
		c.settle(time.Minute, c.nodes...)

		reboot()
		c.did(c.rest(owner)[0].agent.MoveTask(t.Context(), "pg.0", api.Moving{Node: owner.name}))
		c.settle(time.Minute, c.nodes...)
		c.alone("pg", true)
	})
}
