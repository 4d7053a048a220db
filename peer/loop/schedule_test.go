package loop_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// nightly returns a job of one task that runs on a schedule.
func nightly(name, schedule string) api.Job {
	spec := peertest.Service(name, 1)
	spec.Type, spec.Schedule = api.BatchJob, schedule
	return spec
}

// minutesOf lists in which minutes tasks have started since then.
func minutesOf(c *peertest.Cluster, since time.Time) (out []string) {
	for _, h := range c.History() {
		if h.Event == fake.Starting && h.At.After(since) {
			out = append(out, h.At.UTC().Format("15:04"))
		}
	}
	return out
}

// A job with a schedule runs once each time, whichever nodes are there, and not while it still runs.
func TestClusterSchedule(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			takes, _ := time.ParseDuration(s.Env["TAKES"]) // none is 0
			return fake.Behaviour{Ends: true, RunFor: takes}
		})
		begun := c.Now() // virtual time begins at midnight
		want := func(what string, minutes ...string) {
			t.Helper()
			if got := minutesOf(c, begun); !slices.Equal(got, minutes) {
				t.Errorf("%s: tasks started at %q, want %q", what, got, minutes)
			}
			begun = c.Now()
		}
		spec := nightly("report", "*/10 * * * *")
		job := c.Submit(c.Nodes[0], spec)
		next := func(takes string) { // how long the next run takes
			spec.Env = map[string]string{"TAKES": takes}
			c.Put(c.Nodes[0], spec, api.WriteOptions{})
		}
		if s := job.Status; s.State != api.JobScheduled || s.NextRun == nil || s.NextRun.Format("15:04:05") != "00:10:00" {
			t.Errorf("a new job is %+v", s)
		}
		c.Pass(20 * time.Minute)
		want("in the first minutes", "00:10", "00:20")

		c.Kill(c.Coordinator(c.Nodes[0], "report"))
		c.Pass(10 * time.Minute)
		want("without its coordinator", "00:30")
		c.RestartAll()
		c.Within(time.Minute, "the nodes are ready", peertest.Ready(c.Nodes))

		next("15m")
		c.Pass(20 * time.Minute)
		want("while a run takes long", "00:40")
		now, err := c.Nodes[1].Agent.Job(t.Context(), "report")
		if err != nil || now.Status.State != api.JobRunning ||
			now.Status.SkippedRun == nil || now.Status.SkippedRun.Format("15:04") != "00:50" {
			t.Errorf("a run was skipped, and the job is %+v, %v", now.Status, err)
		}
		next("1s")
		c.Pass(10 * time.Minute)
		begun = c.Now()

		c.Did(c.Nodes[0].Agent.Stop(t.Context(), "report", api.WriteOptions{}))
		c.Pass(15 * time.Minute)
		want("while it is stopped")
		c.Pass(time.Second) // so that it starts later than what was looked at
		c.Did(c.Nodes[0].Agent.Restart(t.Context(), "report", api.WriteOptions{}))
		c.Pass(time.Minute)
		if got := minutesOf(c, begun); len(got) != 1 {
			t.Errorf("after a restart, tasks started at %q", got)
		}

		next("8m") // so the task ends while no agent sees it
		c.Pass(10 * time.Minute)
		c.Kill(c.Nodes...)
		c.Pass(25 * time.Minute)
		begun = c.Now()
		for _, n := range c.Nodes { // at the same moment, several could make the run before they meet
			n.Start()
			c.Pass(time.Second)
		}
		c.Pass(time.Minute)
		if got := minutesOf(c, begun); len(got) != 1 {
			t.Errorf("after a time without any node, tasks started at %q, want the last run that was missed", got)
		}
	})
}

// An at-most-once schedule continues without the node that took it, and no run starts twice, also after that node returns.
func TestClusterScheduleOnce(t *testing.T) {
	for _, tt := range []struct {
		name        string
		nodes, lost int // the first nodes are lost, among them the one that took the job
		isKilled    bool
	}{
		{"one of three is killed", 3, 1, true},
		{"one of three is cut off", 3, 1, false},
		{"two of five are cut off", 5, 2, false},
		{"three of six are cut off", 6, 3, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: tt.nodes}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
				begun := c.Now()
				spec := nightly("report", "*/2 * * * *")
				spec.Restart.Policy = "no"
				c.Submit(c.Nodes[0], spec)

				// The loss comes just before the second run, so that the node does not notice it in time.
				c.Pass(begun.Truncate(time.Hour).Add(4*time.Minute - time.Second).Sub(c.Now()))
				if tt.isKilled {
					c.Kill(c.Nodes[:tt.lost]...)
				} else {
					c.Split(c.Nodes[:tt.lost])
				}
				c.Pass(5 * time.Minute)
				c.Heal()
				c.RestartAll()
				c.Pass(2 * time.Minute)

				want := []string{"00:02", "00:04", "00:06", "00:08", "00:10"}
				if got := minutesOf(c, begun); !slices.Equal(got, want) {
					t.Errorf("tasks started at %q, want %q", got, want)
				}
			})
		})
	}
}

// Without a majority, an at-most-once schedule waits for the node that took it, or for its removal.
func TestClusterScheduleOnceWithoutMajority(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		spec := nightly("report", "* * * * *")
		spec.Restart.Policy = "no"
		c.Submit(c.Nodes[0], spec)
		c.Pass(2 * time.Minute)
		taker := c.Coordinator(c.Nodes[0], "report")
		c.Kill(taker)
		ask := c.Rest(taker)[0].Agent
		c.NoStarts(5*time.Minute, "while the node that took the job is dead")
		if j, err := ask.Job(t.Context(), "report"); err != nil ||
			!strings.Contains(j.Status.Reason, "only node "+taker.Name+" can start the next run") {
			t.Errorf("the job is %+v, %v", j.Status, err)
		}
		c.Did(ask.RemoveNode(t.Context(), taker.Name, api.NodeRemoval{}))
		begun := c.Now()
		c.Pass(5 * time.Minute)
		if got := c.Starts(begun); len(got) < 3 || len(got) > 6 {
			t.Errorf("in five minutes after it was removed, tasks started: %v", got)
		}
	})
}

// What a user does on one side of a partition also counts for the runs that the other side makes meanwhile.
func TestClusterScheduleParted(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Labels.Job != "service" || len(s.Env["ONCE"]) > 0, RunFor: time.Second}
		})
		for _, name := range []string{"gone", "paused", "edited", "service"} {
			spec := nightly(name, "* * * * *")
			spec.Env = map[string]string{"ONCE": "1"}
			c.Submit(c.Nodes[0], spec)
		}
		c.Pass(2 * time.Minute)
		c.Split(c.Nodes[:2])
		c.Pass(time.Minute)
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "gone", api.WriteOptions{}))
		c.Did(c.Nodes[0].Agent.Stop(t.Context(), "paused", api.WriteOptions{}))
		edited := nightly("edited", "* * * * *")
		edited.Env = map[string]string{"LEVEL": "debug"}
		c.Put(c.Nodes[0], edited, api.WriteOptions{})
		c.Put(c.Nodes[0], peertest.Service("service", 1), api.WriteOptions{})
		c.Pass(5 * time.Minute)
		c.Heal()
		c.Within(time.Minute, "all nodes know of the writes", peertest.AllOf(
			peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
				if j, err := n.Agent.Job(t.Context(), "gone"); err == nil {
					return fmt.Sprintf("it still has the job that was removed: %+v", j.Status)
				}
				return ""
			}),
			peertest.JobIs(c.Nodes, "paused", func(j api.Job) bool { return j.Status.State == api.JobStopped }),
			peertest.JobIs(c.Nodes, "edited", func(j api.Job) bool { return j.Env["LEVEL"] == "debug" }),
			peertest.JobIs(c.Nodes, "service", func(j api.Job) bool { return j.Type == api.ServiceJob && j.Status.Running == 1 }),
		))
	})
}

// A node whose clock a majority finds wrong begins no runs, and another node does. One of two nodes begins them.
func TestClusterScheduleWithAWrongClock(t *testing.T) {
	for count, ownRuns := range map[int]bool{2: true, 3: false} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: count}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
				c.Submit(c.Nodes[0], nightly("report", "*/10 * * * *"))
				wrong := c.Coordinator(c.Nodes[0], "report")
				want := func(what, minute string, byWrong bool) {
					t.Helper()
					begun := c.Now()
					c.Pass(10 * time.Minute)
					by := c.ByID(record.WriterID(wrong.Agent.State().View().Job("report").Stamp))
					if got := minutesOf(c, begun); !slices.Equal(got, []string{minute}) || (by == wrong) != byWrong {
						t.Errorf("%s: tasks started at %q, want %s; %s began the run, and %s is the coordinator",
							what, got, minute, by.Name, wrong.Name)
					}
				}
				c.Pass(time.Minute)
				wrong.SetClock(10 * time.Hour)
				want("while the clock is wrong", "00:10", ownRuns)
				wrong.SetClock(0)
				want("when it is right again", "00:20", true)
			})
		})
	}
}

// A job whose last run was made by a clock that was a year ahead runs at its next time, and so does a new job of its name.
func TestClusterScheduleAfterARunInTheFuture(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		spec := nightly("report", "*/10 * * * *")
		job := c.Submit(c.Nodes[0], spec)
		c.Did(c.Nodes[0].Agent.State().WriteJob(t.Context(), change.Of(action.BeginRun{
			Job: "report", ETag: job.ETag, Due: job.Status.NextRun.AddDate(1, 0, 0),
		})))
		c.Pass(time.Minute)
		begun := c.Now()
		c.Pass(20 * time.Minute)
		c.RemoveJob(c.Nodes[1], "report")
		if next := c.Submit(c.Nodes[1], spec).Status.NextRun; next == nil || next.Format(time.DateTime) != "2000-01-01 00:30:00" {
			t.Errorf("a new job of that name runs next at %v", next)
		}
		c.Pass(20 * time.Minute)
		if got, want := minutesOf(c, begun), []string{"00:10", "00:20", "00:30", "00:40"}; !slices.Equal(got, want) {
			t.Errorf("tasks started at %q, want %q", got, want)
		}
	})
}
