package requests_test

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
	"github.com/exitae337/orchestergo/peer/peertest"
)

// asidesOf asks n for the jobs that keeper has quarantined.
func asidesOf(c *peertest.Cluster, n, keeper *peertest.Node) map[string]api.Aside {
	c.T.Helper()
	var list []api.Aside
	// Gossip can report a node before a connection to it works.
	c.Within(30*time.Second, n.Name+" gets the list from "+keeper.Name, func() string {
		var err error
		list, err = n.Agent.NodeAsides(c.T.Context(), keeper.Name)
		return peertest.Failure(list, err)
	})
	out := map[string]api.Aside{}
	for _, a := range list {
		out[a.Job] = a
	}
	return out
}

// Jobs are removed while two nodes are away for so long that the others forget the removal. When
// the two come back, they quarantine these jobs and raise an alarm, instead of running them again. A
// user can restore a job; then it runs as a new job, and no node lists it as quarantined.
func TestClusterRestoresWhatWasSetAside(t *testing.T) {
	const retention = 3 * time.Minute
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Retention = retention
		c.Restart(c.Nodes...)
		c.Settle(time.Minute, c.Nodes...)
		ctx, asked := t.Context(), c.Nodes[0]
		c.Run(time.Minute, peertest.Service("web", 3), peertest.Service("old", 2), peertest.Service("kept", 2), peertest.Service("idle", 2))
		c.Scale(asked, "web", 4)
		c.StopJob(asked, "idle")
		c.Settle(time.Minute, c.Nodes...)
		was, err := asked.Agent.Job(ctx, "web")
		testkit.Must(t, err)

		here, away := c.Nodes[:2], c.Nodes[2:]
		c.Pass(time.Second) // until the last changes are on all disks, and not only on those that acknowledged them
		c.Crash(away...)
		c.Settle(2*time.Minute, here...)
		for _, name := range []string{"web", "old", "idle"} {
			c.RemoveJob(asked, name)
		}
		for _, n := range away {
			c.Did(asked.Agent.RemoveNode(ctx, n.Name, api.NodeRemoval{}))
		}
		time.Sleep(retention + 2*time.Minute)
		c.RestartAll()
		c.Settle(2*time.Minute, c.Nodes...)

		for _, n := range away {
			got := asidesOf(c, asked, n)
			web := got["web"]
			if len(got) != 3 || web.Node != n.ID || web.Life != was.CreatedAt.UnixMilli() || web.Taken || web.Spec == nil ||
				web.Spec.Replicas != 4 || web.Spec.ETag != was.ETag || web.Reason == "" || !got["idle"].Stopped {
				t.Fatalf("%s has set aside %+v, want old, idle, and web with its last specification", n.Name, got)
			}
			if got := n.Alarms(); got != "set_aside " {
				t.Errorf("%s reports the alarms %q, want only set_aside", n.Name, got)
			}
		}
		if got := asidesOf(c, away[0], asked); len(got) != 0 {
			t.Errorf("a node that was never away has set aside %v", got)
		}

		restore := func(n *peertest.Node, r api.Restoring, o api.WriteOptions) (api.Written, error) {
			return asked.Agent.Restore(ctx, n.Name, r, o)
		}
		c.Refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "kept"}, api.WriteOptions{}))
		c.Refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "web", File: "aside-1.json"}, api.WriteOptions{}))
		c.Refused(api.Invalid)(restore(away[0], api.Restoring{}, api.WriteOptions{}))
		c.Refused(api.NodeNotFound)(asked.Agent.Restore(ctx, "nobody", api.Restoring{Job: "web"}, api.WriteOptions{}))

		key := api.WriteOptions{Key: "once"}
		w, err := restore(away[0], api.Restoring{Job: "web"}, key)
		if err != nil || !w.Created || !w.Durable() || w.Job.Replicas != 4 || w.Job.CreatedAt.UnixMilli() <= was.CreatedAt.UnixMilli() {
			t.Fatalf("restoring web: %+v, %v", w, err)
		}
		if again, err := restore(away[0], api.Restoring{Job: "web"}, key); err != nil || !again.Existed || again.Job.ETag != w.Job.ETag {
			t.Errorf("repeating the request: %+v, %v; want the same job", again, err)
		}
		c.Did(restore(away[1], api.Restoring{Job: "idle"}, api.WriteOptions{}))
		c.Want["web"] = 4
		c.Settle(time.Minute, c.Nodes...)
		if j, err := asked.Agent.Job(ctx, "idle"); err != nil || j.Status.State != api.JobStopped {
			t.Errorf("idle was stopped when it was set aside, and is now %+v, %v", j.Status, err)
		}
		for _, n := range away {
			if got := asidesOf(c, asked, n); len(got) != 1 || got["old"].Job == "" {
				t.Errorf("%s lists %v, want only old, which nobody has restored", n.Name, got)
			}
		}

		// A job cannot be restored while another has its name. Once restored, it cannot be restored
		// again, even after it was removed.
		c.Run(time.Minute, peertest.Service("old", 1)) // so that all nodes know the new job
		if e := c.Refused(api.JobExists)(restore(away[1], api.Restoring{Job: "old"}, api.WriteOptions{})); e.Current == nil ||
			e.Current.Replicas != 1 {
			t.Errorf("the refusal names %+v as the current job, want the one with 1 replica", e.Current)
		}
		if got := asidesOf(c, asked, away[1]); !got["old"].Taken {
			t.Errorf("the list does not say that the name of old is taken: %+v", got)
		}
		c.RemoveJob(asked, "old")
		c.RemoveJob(asked, "web")
		c.Settle(time.Minute, c.Nodes...)
		time.Sleep(retention + 2*time.Minute)
		c.Refused(api.JobNotFound)(restore(away[0], api.Restoring{Job: "web"}, api.WriteOptions{}))
		c.Did(restore(away[0], api.Restoring{Job: "old"}, api.WriteOptions{}))
		c.Want["old"] = 2
		c.Settle(time.Minute, c.Nodes...)
		c.Restart(away...)
		c.Settle(time.Minute, c.Nodes...)
		for _, n := range away {
			if got, alarms := asidesOf(c, asked, n), n.Alarms(); len(got) != 0 || alarms != "" {
				t.Errorf("all jobs are restored, but %s lists %v, with alarms %q", n.Name, got, alarms)
			}
		}
		if left, err := filepath.Glob(filepath.Join(c.DataDirs(), "aside", "*")); err != nil || len(left) > 0 {
			t.Errorf("all jobs are restored, and the disks still have %q, %v", left, err)
		}
	})
}

// Nobody restores what a node has quarantined. After 30 days it goes.
func TestClusterForgetsWhatWasSetAside(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		n := c.Nodes[0]
		n.Stop()
		dir := filepath.Join(n.DataDir, "aside")
		testkit.Must(t, os.MkdirAll(dir, 0o700))
		for name, until := range map[string]time.Time{"old": c.Now().Add(30 * time.Minute), "new": {}} {
			b, err := json.Marshal(replica.Quarantine{
				Time: c.Now().Add(-100 * 24 * time.Hour), Until: until, Records: []gossip.Record{{Key: record.JobPrefix + name}},
			})
			testkit.Must(t, err)
			testkit.Must(t, os.WriteFile(filepath.Join(dir, "aside-"+name+".json"), b, 0o600))
		}
		n.Start()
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
