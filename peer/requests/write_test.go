package requests_test

import (
	"maps"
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

// A new specification replaces the tasks one by one, and each new instance runs before the old one
// stops. A change that does not concern running tasks, such as the job's labels, restarts none.
func TestClusterPut(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: 2 * time.Second, StopTakes: time.Second})
		w := c.Put(c.Nodes[0], peertest.Service("web", 6), api.WriteOptions{IfNoneMatch: "*"})
		if !w.Created || w.Existed || w.Job.Generation != 1 {
			t.Errorf("the first put: got %+v, want a new job", w)
		}
		c.Settle(30*time.Second, c.Nodes...)
		e := c.Refused(api.Stale)(c.Nodes[3].Agent.Put(t.Context(), peertest.Service("web", 9), api.WriteOptions{IfNoneMatch: "*"}))
		if e.Current == nil || e.Current.ETag != w.Job.ETag {
			t.Errorf("the error names %+v as the current job, want ETag %s", e.Current, w.Job.ETag)
		}

		calm := c.Now()
		same := c.Put(c.Nodes[1], w.Job, api.WriteOptions{IfMatch: w.Job.ETag}) // unchanged
		if same.Created || !same.Existed || same.Job.ETag != w.Job.ETag || !same.Durable() {
			t.Errorf("putting the same job again: got %+v, want ETag %s", same, w.Job.ETag)
		}
		more := w.Job
		more.Replicas, more.Labels, more.MaxParallel = 7, map[string]string{"team": "blue"}, 2
		scaled := c.Put(c.Nodes[2], more, api.WriteOptions{IfMatch: `"` + w.Job.ETag + `"`})
		c.Settle(30*time.Second, c.Nodes...)
		if got := c.Starts(calm); len(got) != 1 || scaled.Job.Generation != 2 || scaled.Job.Template != w.Job.Template {
			t.Errorf("adding one replica started %v and made generation %d, want one start and generation 2", got, scaled.Job.Generation)
		}
		c.Refused(api.Stale)(c.Nodes[4].Agent.Scale(t.Context(), "web", 3, api.WriteOptions{IfMatch: w.Job.ETag}))

		begun := c.Now()
		more.Env, more.MaxParallel = map[string]string{"V": "2"}, 1
		changed := c.Put(c.Nodes[3], more, api.WriteOptions{})
		took := c.Within(2*time.Minute, "all tasks were replaced", peertest.AllOf(c.StartsReach(begun, 7), c.Settled))
		t.Logf("7 tasks updated in %v", took)
		low, high, starting := c.Extremes("web", begun)
		if got := c.Starts(begun); len(got) != 7 || low < 7 || high > 8 || starting > 1 {
			t.Errorf("started %v; %d to %d copies ran, %d were being started at once; want 7 or 8 copies, and one start at a time",
				got, low, high,
				starting)
		}
		for _, n := range c.Nodes {
			for _, h := range n.Containers() {
				if h.Labels.TemplateHash != changed.Job.Template {
					t.Errorf("%s still runs %s, which has an earlier specification", n.Name, h.ID)
				}
			}
		}
		c.NoStarts(time.Minute, "after the update")
	})
}

// Changing a batch job replaces it by a new one: the old tasks stop, and all tasks of the new job
// run.
func TestClusterPutBatch(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Duration(1+s.Labels.Slot*60) * time.Second}
		})
		j := peertest.Batch("calc", 2)
		first := c.Submit(c.Nodes[0], j)
		time.Sleep(10 * time.Second) // calc.0 is complete, calc.1 runs
		j.Env = map[string]string{"V": "2"}
		w, err := c.Nodes[1].Agent.Put(t.Context(), j, api.WriteOptions{IfMatch: first.ETag})
		if err != nil || w.Created || w.Job.ID == first.ID {
			t.Fatalf("got %+v, %v, want a job with another id than %s", w, err, first.ID)
		}
		c.Within(2*time.Minute, "the new job is complete", peertest.AllOf(c.Nodes[2].JobState("calc", api.JobComplete), c.Settled))
		lives := map[int64]int{}
		for _, h := range c.History() {
			if h.Event == fake.Starting {
				lives[h.Labels.Incarnation]++
			}
		}
		if got := slices.Collect(maps.Values(lives)); !slices.Equal(got, []int{2, 2}) {
			t.Errorf("starts by life of the job: %v, want 2 lives with 2 starts each", lives)
		}
	})
}

// Both sides of a partition change a job, and only one change survives. A client that has read the
// other one gets an error when it tries to change that version, instead of overwriting the job.
func TestClusterETagsOfTwoSides(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Submit(c.Nodes[0], peertest.Service("web", 2))
		left, right := c.CutOff(2)
		a, b := peertest.Service("web", 2), peertest.Service("web", 2)
		a.Env["SIDE"], b.Env["SIDE"] = "left", "right"
		read := []api.Job{c.Put(left[0], a, api.WriteOptions{}).Job, c.Put(right[0], b, api.WriteOptions{}).Job}
		if read[0].Generation != read[1].Generation || read[0].ETag == read[1].ETag {
			t.Fatalf("the sides made generation %d with ETag %s and generation %d with ETag %s, want one generation and two ETags",
				read[0].Generation, read[0].ETag, read[1].Generation, read[1].ETag)
		}
		time.Sleep(10 * time.Second)
		c.Heal()
		c.Settle(2*time.Minute, c.Nodes...)
		won, err := c.Nodes[4].Agent.Job(t.Context(), "web")
		testkit.Must(t, err)
		for _, job := range read {
			job.Replicas = 3
			for _, n := range c.Nodes {
				if job.ETag != won.ETag {
					e := c.Refused(api.Stale)(n.Agent.Put(t.Context(), job, api.WriteOptions{IfMatch: job.ETag}))
					if e.Current == nil || e.Current.ETag != won.ETag {
						t.Errorf("%s names %+v as the current job, want ETag %s", n.Name, e.Current, won.ETag)
					}
				}
			}
		}
		won.Replicas = 3
		if w := c.Put(c.Nodes[1], won, api.WriteOptions{IfMatch: won.ETag}); w.Job.Generation != won.Generation+1 {
			t.Errorf("a put with the current ETag made generation %d, want the next one", w.Job.Generation)
		}
		c.Settle(time.Minute, c.Nodes...)
	})
}

// A removal with force kills the tasks at once, instead of giving them time to stop.
func TestClusterForcedRemoval(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StopTakes: time.Hour})
		for _, force := range []bool{false, true} {
			j := peertest.Service("web", 3)
			j.StopTimeout = api.Duration(time.Minute)
			c.Run(10*time.Second, j)
			c.Did(c.Nodes[1].Agent.Remove(t.Context(), "web", api.WriteOptions{Force: force}))
			took := c.Within(2*time.Minute, "no task runs", peertest.Running(0, "web", c.Nodes...))
			if force != (took < 2*time.Second) {
				t.Errorf("the tasks stopped after %v with force %v", took, force)
			}
			delete(c.Want, "web")
			c.Settle(time.Minute, c.Nodes...)
		}
	})
}

// Three of five machines are gone. A job with data that is updated to a version that crashes gets its earlier
// version again. A job without data may run well on nodes that are only out of reach, so it does not go back. It
// says why, and a user can take it back.
func TestClusterUpdateWithFewMembers(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Env["X"] == "crash", ExitCode: 1}
		})
		for _, n := range c.Nodes[2:] {
			c.Crash(n)
		}
		left := c.Nodes[:2]
		c.Pass(30 * time.Second)
		web := peertest.Database(2)
		web.Name, web.Volumes = "web", nil
		for _, j := range []api.Job{peertest.Database(1), web} {
			c.Want[j.Name] = j.Replicas
			c.Did(left[0].Agent.Submit(t.Context(), j, api.WriteOptions{}))
			c.Settle(30*time.Second, left...)
		}
		c.Pass(15 * time.Second)
		asked := left[1].Agent
		for _, j := range []api.Job{peertest.Database(1), web} {
			j.Env = map[string]string{"X": "crash"}
			c.Did(asked.Put(t.Context(), j, api.WriteOptions{}))
		}
		c.Within(time.Minute, "pg has its earlier form again, and web says why it does not", peertest.AllOf(
			peertest.JobIs(left[1:], "pg", func(j api.Job) bool { return j.RolledBack != nil && j.Env["X"] == "" }),
			peertest.JobIs(left[1:], "web", func(j api.Job) bool {
				return j.RolledBack == nil && strings.Contains(j.Status.Reason,
					"only 2 of 5 nodes are reachable; remove permanently lost nodes with orch node rm, or run: orch rollback web")
			}),
		))
		c.Did(asked.Put(t.Context(), web, api.WriteOptions{}))
		c.Settle(time.Minute, left...)
	})
}
