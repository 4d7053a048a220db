package peer_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A new specification replaces the tasks one by one, and each new instance runs before the old one
// stops. A change that does not concern running tasks, such as the job's labels, restarts none.
func TestClusterPut(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: 2 * time.Second, StopTakes: time.Second})
		w := c.put(c.nodes[0], service("web", 6), api.WriteOptions{IfNoneMatch: "*"})
		if !w.Created || w.Existed || w.Job.Generation != 1 {
			t.Errorf("the first put: got %+v, want a new job", w)
		}
		c.settle(30*time.Second, c.nodes...)
		e := c.refused(api.Stale)(c.nodes[3].agent.Put(t.Context(), service("web", 9), api.WriteOptions{IfNoneMatch: "*"}))
		if e.Current == nil || e.Current.ETag != w.Job.ETag {
			t.Errorf("the error names %+v as the current job, want ETag %s", e.Current, w.Job.ETag)
		}

		calm := c.now()
		same := c.put(c.nodes[1], w.Job, api.WriteOptions{IfMatch: w.Job.ETag}) // unchanged
		if same.Created || !same.Existed || same.Job.ETag != w.Job.ETag || !same.Durable() {
			t.Errorf("putting the same job again: got %+v, want ETag %s", same, w.Job.ETag)
		}
		more := w.Job
		more.Replicas, more.Labels, more.MaxParallel = 7, map[string]string{"team": "blue"}, 2
		scaled := c.put(c.nodes[2], more, api.WriteOptions{IfMatch: `"` + w.Job.ETag + `"`})
		c.settle(30*time.Second, c.nodes...)
		if got := c.starts(calm); len(got) != 1 || scaled.Job.Generation != 2 || scaled.Job.Template != w.Job.Template {
			t.Errorf("adding one replica started %v and made generation %d, want one start and generation 2", got, scaled.Job.Generation)
		}
		c.refused(api.Stale)(c.nodes[4].agent.Scale(t.Context(), "web", 3, api.WriteOptions{IfMatch: w.Job.ETag}))

		begun := c.now()
		more.Env, more.MaxParallel = map[string]string{"V": "2"}, 1
		changed := c.put(c.nodes[3], more, api.WriteOptions{})
		took := c.within(2*time.Minute, "all tasks were replaced", allOf(c.startsReach(begun, 7), c.settled))
		t.Logf("7 tasks updated in %v", took)
		low, high, starting := c.extremes("web", begun)
		if got := c.starts(begun); len(got) != 7 || low < 7 || high > 8 || starting > 1 {
			t.Errorf("started %v; %d to %d copies ran, %d were being started at once; want 7 or 8 copies, and one start at a time", got, low, high,
				starting)
		}
		for _, n := range c.nodes {
			for _, h := range n.containers() {
				if h.Labels.TemplateHash != changed.Job.Template {
					t.Errorf("%s still runs %s, which has an earlier specification", n.name, h.ID)
				}
			}
		}
		c.noStarts(time.Minute, "after the update")
	})
}

// Changing a batch job replaces it by a new one: the old tasks stop, and all tasks of the new job
// run.
func TestClusterPutBatch(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: true, RunFor: time.Duration(1+s.Labels.Slot*60) * time.Second}
		})
		j := batch("calc", 2)
		first := c.submit(c.nodes[0], j)
		time.Sleep(10 * time.Second) // calc.0 is complete, calc.1 runs
		j.Env = map[string]string{"V": "2"}
		w, err := c.nodes[1].agent.Put(t.Context(), j, api.WriteOptions{IfMatch: first.ETag})
		if err != nil || w.Created || w.Job.ID == first.ID {
			t.Fatalf("got %+v, %v, want a job with another id than %s", w, err, first.ID)
		}
		c.within(2*time.Minute, "the new job is complete", allOf(c.nodes[2].state("calc", api.JobComplete), c.settled))
		lives := map[int64]int{}
		for _, h := range c.history() {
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
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.submit(c.nodes[0], service("web", 2))
		left, right := c.cutOff(2)
		a, b := service("web", 2), service("web", 2)
		a.Env["SIDE"], b.Env["SIDE"] = "left", "right"
		read := []api.Job{c.put(left[0], a, api.WriteOptions{}).Job, c.put(right[0], b, api.WriteOptions{}).Job}
		if read[0].Generation != read[1].Generation || read[0].ETag == read[1].ETag {
			t.Fatalf("the sides made generation %d with ETag %s and generation %d with ETag %s, want one generation and two ETags",
				read[0].Generation, read[0].ETag, read[1].Generation, read[1].ETag)
		}
		time.Sleep(10 * time.Second)
		c.heal()
		c.settle(2*time.Minute, c.nodes...)
		won, err := c.nodes[4].agent.Job(t.Context(), "web")
		testkit.Must(t, err)
		for _, job := range read {
			job.Replicas = 3
			for _, n := range c.nodes {
				if job.ETag != won.ETag {
					e := c.refused(api.Stale)(n.agent.Put(t.Context(), job, api.WriteOptions{IfMatch: job.ETag}))
					if e.Current == nil || e.Current.ETag != won.ETag {
						t.Errorf("%s names %+v as the current job, want ETag %s", n.name, e.Current, won.ETag)
					}
				}
			}
		}
		won.Replicas = 3
		if w := c.put(c.nodes[1], won, api.WriteOptions{IfMatch: won.ETag}); w.Job.Generation != won.Generation+1 {
			t.Errorf("a put with the current ETag made generation %d, want the next one", w.Job.Generation)
		}
		c.settle(time.Minute, c.nodes...)
	})
}

// A removal with force kills the tasks at once, instead of giving them time to stop.
func TestClusterForcedRemoval(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StopTakes: time.Hour})
		for _, force := range []bool{false, true} {
			j := service("web", 3)
			j.StopTimeout = api.Duration(time.Minute)
			c.run(10*time.Second, j)
			c.did(c.nodes[1].agent.Remove(t.Context(), "web", api.WriteOptions{Force: force}))
			took := c.within(2*time.Minute, "no task runs", running(0, "web", c.nodes...))
			if force != (took < 2*time.Second) {
				t.Errorf("the tasks stopped after %v with force %v", took, force)
			}
			delete(c.want, "web")
			c.settle(time.Minute, c.nodes...)
		}
	})
}

// Three of five machines are gone. A job with data that is updated to a version that crashes gets its earlier
// version again. A job without data may run well on nodes that are only out of reach, so it does not go back. It
// says why, and a user can take it back.
func TestClusterUpdateWithFewMembers(t *testing.T) {
	inClusterOf(t, "docker", 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Env["X"] == "crash", ExitCode: 1}
		})
		for _, n := range c.nodes[2:] {
			c.crash(n)
		}
		left := c.nodes[:2]
		c.pass(30 * time.Second)
		web := database(2)
		web.Name, web.Volumes = "web", nil
		for _, j := range []api.Job{database(1), web} {
			c.want[j.Name] = j.Replicas
			c.did(left[0].agent.Submit(t.Context(), j, api.WriteOptions{}))
			c.settle(30*time.Second, left...)
		}
		c.pass(15 * time.Second)
		asked := left[1].agent
		for _, j := range []api.Job{database(1), web} {
			j.Env = map[string]string{"X": "crash"}
			c.did(asked.Put(t.Context(), j, api.WriteOptions{}))
		}
		c.within(time.Minute, "pg has its earlier form again, and web says why it does not", allOf(
			jobIs(left[1:], "pg", func(j api.Job) bool { return j.RolledBack != nil && j.Env["X"] == "" }),
			jobIs(left[1:], "web", func(j api.Job) bool {
				return j.RolledBack == nil && strings.Contains(j.Status.Reason, "only 2 of 5 members are alive: orch rollback web")
			}),
		))
		c.did(asked.Put(t.Context(), web, api.WriteOptions{}))
		c.settle(time.Minute, left...)
	})
}
