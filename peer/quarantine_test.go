package peer_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// asides asks n for the jobs that keeper has quarantined.
func (c *cluster) asides(n, keeper *node) map[string]api.Aside {
	c.t.Helper()
	var list []api.Aside
	// Gossip can report a node before a connection to it works.
	c.within(30*time.Second, n.name+" gets the list from "+keeper.name, func() string {
		var err error
		list, err = n.agent.NodeAsides(c.t.Context(), keeper.name)
		return failure(list, err)
	})
	out := map[string]api.Aside{}
	for _, a := range list {
		out[a.Job] = a
	}
	return out
}

// alarms returns the codes of the alarms that n reports, each followed by a space.
func (n *node) alarms() string {
	n.c.t.Helper()
	cluster, err := n.agent.Cluster(n.c.t.Context())
	testkit.Must(n.c.t, err)
	codes := ""
	for _, a := range cluster.Alarms {
		codes += a.Code + " "
	}
	return codes
}

// Jobs are removed while two nodes are away for so long that the others forget the removal. When
// the two come back, they quarantine these jobs and raise an alarm, instead of running them again. A
// user can restore a job; then it runs as a new job, and no node lists it as quarantined.
func TestClusterRestoresWhatWasSetAside(t *testing.T) {
	const retention = 3 * time.Minute
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.retention = retention
		c.restart(c.nodes...)
		c.settle(time.Minute, c.nodes...)
		ctx, asked := t.Context(), c.nodes[0]
		c.run(time.Minute, service("web", 3), service("old", 2), service("kept", 2), service("idle", 2))
		c.scale(asked, "web", 4)
		c.halt(asked, "idle")
		c.settle(time.Minute, c.nodes...)
		was, err := asked.agent.Job(ctx, "web")
		testkit.Must(t, err)

		here, away := c.nodes[:2], c.nodes[2:]
		c.pass(time.Second) // until the last changes are on all disks, and not only on those that acknowledged them
		c.crash(away...)
		c.settle(2*time.Minute, here...)
		for _, name := range []string{"web", "old", "idle"} {
			c.remove(asked, name)
		}
		for _, n := range away {
			c.did(asked.agent.RemoveNode(ctx, n.name))
		}
		time.Sleep(retention + 2*time.Minute)
		c.restartAll()
		c.settle(2*time.Minute, c.nodes...)

		for _, n := range away {
			got := c.asides(asked, n)
			web := got["web"]
			if len(got) != 3 || web.Node != n.id || web.Life != was.CreatedAt.UnixMilli() || web.Taken || web.Spec == nil ||
				web.Spec.Replicas != 4 || web.Spec.ETag != was.ETag || web.Reason == "" || !got["idle"].Stopped {
				t.Fatalf("%s has set aside %+v, want old, idle, and web with its last specification", n.name, got)
			}
			if got := n.alarms(); got != "set_aside " {
				t.Errorf("%s reports the alarms %q, want only set_aside", n.name, got)
			}
		}
		if got := c.asides(away[0], asked); len(got) != 0 {
			t.Errorf("a node that was never away has set aside %v", got)
		}

		restore := func(n *node, r api.Restoring, o api.WriteOptions) (api.Written, error) {
			return asked.agent.Restore(ctx, n.name, r, o)
		}
		c.refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "kept"}, api.WriteOptions{}))
		c.refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "web", File: "aside-1.json"}, api.WriteOptions{}))
		c.refused(api.Invalid)(restore(away[0], api.Restoring{}, api.WriteOptions{}))
		c.refused(api.NodeNotFound)(asked.agent.Restore(ctx, "nobody", api.Restoring{Job: "web"}, api.WriteOptions{}))

		key := api.WriteOptions{Key: "once"}
		w, err := restore(away[0], api.Restoring{Job: "web"}, key)
		if err != nil || !w.Created || !w.Durable() || w.Job.Replicas != 4 || w.Job.CreatedAt.UnixMilli() <= was.CreatedAt.UnixMilli() {
			t.Fatalf("restoring web: %+v, %v", w, err)
		}
		if again, err := restore(away[0], api.Restoring{Job: "web"}, key); err != nil || !again.Existed || again.Job.ETag != w.Job.ETag {
			t.Errorf("repeating the request: %+v, %v; want the same job", again, err)
		}
		c.did(restore(away[1], api.Restoring{Job: "idle"}, api.WriteOptions{}))
		c.want["web"] = 4
		c.settle(time.Minute, c.nodes...)
		if j, err := asked.agent.Job(ctx, "idle"); err != nil || j.Status.State != api.JobStopped {
			t.Errorf("idle was stopped when it was set aside, and is now %+v, %v", j.Status, err)
		}
		for _, n := range away {
			if got := c.asides(asked, n); len(got) != 1 || got["old"].Job == "" {
				t.Errorf("%s lists %v, want only old, which nobody has restored", n.name, got)
			}
		}

		// A job cannot be restored while another has its name. Once restored, it cannot be restored
		// again, even after it was removed.
		c.run(time.Minute, service("old", 1)) // so that all nodes know the new job
		if e := c.refused(api.JobExists)(restore(away[1], api.Restoring{Job: "old"}, api.WriteOptions{})); e.Current == nil ||
			e.Current.Replicas != 1 {
			t.Errorf("the refusal names %+v as the current job, want the one with 1 replica", e.Current)
		}
		if got := c.asides(asked, away[1]); !got["old"].Taken {
			t.Errorf("the list does not say that the name of old is taken: %+v", got)
		}
		c.remove(asked, "old")
		c.remove(asked, "web")
		c.settle(time.Minute, c.nodes...)
		time.Sleep(retention + 2*time.Minute)
		c.refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "web"}, api.WriteOptions{}))
		c.did(restore(away[0], api.Restoring{Job: "old"}, api.WriteOptions{}))
		c.want["old"] = 2
		c.settle(time.Minute, c.nodes...)
		c.restart(away...)
		c.settle(time.Minute, c.nodes...)
		for _, n := range away {
			if got, alarms := c.asides(asked, n), n.alarms(); len(got) != 0 || alarms != "" {
				t.Errorf("all jobs are restored, but %s lists %v, with alarms %q", n.name, got, alarms)
			}
		}
		if left, err := filepath.Glob(filepath.Join(c.dir, "*", "aside", "*")); err != nil || len(left) > 0 {
			t.Errorf("all jobs are restored, and the disks still have %q, %v", left, err)
		}
	})
}

// Nobody restores what a node has quarantined. After 30 days it goes.
func TestClusterForgetsWhatWasSetAside(t *testing.T) {
	inCluster(t, 1, eightCPUs, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.stop()
		dir := filepath.Join(n.path, "aside")
		testkit.Must(t, os.MkdirAll(dir, 0o700))
		for name, until := range map[string]time.Time{"old": c.now().Add(30 * time.Minute), "new": {}} {
			b, err := json.Marshal(replica.Quarantine{
				Time: c.now().Add(-100 * 24 * time.Hour), Until: until, Records: []gossip.Record{{Key: record.JobPrefix + name}},
			})
			testkit.Must(t, err)
			testkit.Must(t, os.WriteFile(filepath.Join(dir, "aside-"+name+".json"), b, 0o600))
		}
		n.start(false)
		left := func() []string { return testkit.Names(t, dir) }
		time.Sleep(20 * time.Minute)
		if got := left(); len(got) != 2 {
			t.Errorf("before the 30 days are over, there are %q, want both files", got)
		}
		time.Sleep(time.Hour)
		if got := left(); !slices.Equal(got, []string{"aside-new.json"}) {
			t.Errorf("after the 30 days, there are %q, want only the one that an earlier release left", got)
		}
	})
}
