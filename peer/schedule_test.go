package peer_test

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
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// nightly returns a job of one task that runs on a schedule.
func nightly(name, schedule string) api.Job {
	spec := service(name, 1)
	spec.Type, spec.Schedule = api.BatchJob, schedule
	return spec
}

// minutes lists in which minutes tasks have started since then.
func (c *cluster) minutes(since time.Time) (out []string) {
	for _, h := range c.history() {
		if h.Event == fake.Starting && h.At.After(since) {
			out = append(out, h.At.UTC().Format("15:04"))
		}
	}
	return out
}

// A job with a schedule runs once each time, whichever nodes are there, and not while it still runs.
func TestClusterSchedule(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			takes, _ := time.ParseDuration(s.Env["TAKES"]) // none is 0
			return fake.Behaviour{Ends: true, RunFor: takes}
		})
		begun := c.now() // virtual time begins at midnight
		want := func(what string, minutes ...string) {
			t.Helper()
			if got := c.minutes(begun); !slices.Equal(got, minutes) {
				t.Errorf("%s: tasks started at %q, want %q", what, got, minutes)
			}
			begun = c.now()
		}
		spec := nightly("report", "*/10 * * * *")
		job := c.submit(c.nodes[0], spec)
		next := func(takes string) { // how long the next run takes
			spec.Env = map[string]string{"TAKES": takes}
			c.put(c.nodes[0], spec, api.WriteOptions{})
		}
		if s := job.Status; s.State != api.JobScheduled || s.NextRun == nil || s.NextRun.Format("15:04:05") != "00:10:00" {
			t.Errorf("a new job is %+v", s)
		}
		c.pass(20 * time.Minute)
		want("in the first minutes", "00:10", "00:20")

		c.kill(c.coordinator(c.nodes[0], "report"))
		c.pass(10 * time.Minute)
		want("without its coordinator", "00:30")
		c.restartAll()
		c.within(time.Minute, "the nodes are ready", ready(c.nodes))

		next("15m")
		c.pass(20 * time.Minute)
		want("while a run takes long", "00:40")
		now, err := c.nodes[1].agent.Job(t.Context(), "report")
		if err != nil || now.Status.State != api.JobRunning ||
			now.Status.SkippedRun == nil || now.Status.SkippedRun.Format("15:04") != "00:50" {
			t.Errorf("a run was skipped, and the job is %+v, %v", now.Status, err)
		}
		next("1s")
		c.pass(10 * time.Minute)
		begun = c.now()

		c.did(c.nodes[0].agent.Stop(t.Context(), "report", api.WriteOptions{}))
		c.pass(15 * time.Minute)
		want("while it is stopped")
		c.pass(time.Second) // so that it starts later than what was looked at
		c.did(c.nodes[0].agent.Restart(t.Context(), "report", api.WriteOptions{}))
		c.pass(time.Minute)
		if got := c.minutes(begun); len(got) != 1 {
			t.Errorf("after a restart, tasks started at %q", got)
		}

		next("8m") // so the task ends while no agent sees it
		c.pass(10 * time.Minute)
		c.kill(c.nodes...)
		c.pass(25 * time.Minute)
		begun = c.now()
		for _, n := range c.nodes { // at the same moment, several could make the run before they meet
			n.start(false)
			c.pass(time.Second)
		}
		c.pass(time.Minute)
		if got := c.minutes(begun); len(got) != 1 {
			t.Errorf("after a time without any node, tasks started at %q, want the last run that was missed", got)
		}
	})
}

// If the tasks of a job run at most once, only one node begins its runs. When that is removed, another one does.
func TestClusterScheduleOnce(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{Ends: true, RunFor: time.Second})
		spec := nightly("report", "* * * * *")
		spec.Restart.Policy = "no"
		c.submit(c.nodes[0], spec)
		c.pass(2 * time.Minute)
		taker := c.coordinator(c.nodes[0], "report")
		c.kill(taker)
		ask := c.rest(taker)[0].agent
		c.noStarts(5*time.Minute, "while the node that took the job is dead")
		if j, err := ask.Job(t.Context(), "report"); err != nil ||
			!strings.Contains(j.Status.Reason, "only node "+taker.name+" may begin") {
			t.Errorf("the job is %+v, %v", j.Status, err)
		}
		c.did(ask.RemoveNode(t.Context(), taker.name))
		begun := c.now()
		c.pass(5 * time.Minute)
		if got := c.starts(begun); len(got) < 3 || len(got) > 6 {
			t.Errorf("in five minutes after it was removed, tasks started: %v", got)
		}
	})
}

// What a user does on one side of a partition also counts for the runs that the other side makes meanwhile.
func TestClusterScheduleParted(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: s.Labels.Job != "service" || len(s.Env["ONCE"]) > 0, RunFor: time.Second}
		})
		for _, name := range []string{"gone", "paused", "edited", "service"} {
			spec := nightly(name, "* * * * *")
			spec.Env = map[string]string{"ONCE": "1"}
			c.submit(c.nodes[0], spec)
		}
		c.pass(2 * time.Minute)
		c.split(c.nodes[:2])
		c.pass(time.Minute)
		c.did(c.nodes[0].agent.Remove(t.Context(), "gone", api.WriteOptions{}))
		c.did(c.nodes[0].agent.Stop(t.Context(), "paused", api.WriteOptions{}))
		edited := nightly("edited", "* * * * *")
		edited.Env = map[string]string{"LEVEL": "debug"}
		c.put(c.nodes[0], edited, api.WriteOptions{})
		c.put(c.nodes[0], service("service", 1), api.WriteOptions{})
		c.pass(5 * time.Minute)
		c.heal()
		c.within(time.Minute, "all nodes know of the writes", allOf(
			onEach(c.nodes, func(n *node) string {
				if j, err := n.agent.Job(t.Context(), "gone"); err == nil {
					return fmt.Sprintf("it still has the job that was removed: %+v", j.Status)
				}
				return ""
			}),
			jobIs(c.nodes, "paused", func(j api.Job) bool { return j.Status.State == api.JobStopped }),
			jobIs(c.nodes, "edited", func(j api.Job) bool { return j.Env["LEVEL"] == "debug" }),
			jobIs(c.nodes, "service", func(j api.Job) bool { return j.Type == api.ServiceJob && j.Status.Running == 1 }),
		))
	})
}

// A node whose clock a majority finds wrong begins no runs, and another node does. One of two nodes begins them.
func TestClusterScheduleWithAWrongClock(t *testing.T) {
	for count, ownRuns := range map[int]bool{2: true, 3: false} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			inCluster(t, count, eightCPUs, func(t *testing.T, c *cluster) {
				c.script(fake.Behaviour{Ends: true, RunFor: time.Second})
				c.submit(c.nodes[0], nightly("report", "*/10 * * * *"))
				wrong := c.coordinator(c.nodes[0], "report")
				want := func(what, minute string, byWrong bool) {
					t.Helper()
					begun := c.now()
					c.pass(10 * time.Minute)
					by := c.byID(record.WriterID(wrong.agent.State().View().Job("report").Stamp))
					if got := c.minutes(begun); !slices.Equal(got, []string{minute}) || (by == wrong) != byWrong {
						t.Errorf("%s: tasks started at %q, want %s; %s began the run, and %s is the coordinator",
							what, got, minute, by.name, wrong.name)
					}
				}
				c.pass(time.Minute)
				c.clocks.Store(wrong.id, 10*time.Hour)
				want("while the clock is wrong", "00:10", ownRuns)
				c.clocks.Delete(wrong.id)
				want("when it is right again", "00:20", true)
			})
		})
	}
}

// A job whose last run was made by a clock that was a year ahead runs at its next time, and so does a new job of its name.
func TestClusterScheduleAfterARunInTheFuture(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{Ends: true, RunFor: time.Second})
		spec := nightly("report", "*/10 * * * *")
		job := c.submit(c.nodes[0], spec)
		c.did(c.nodes[0].agent.State().WriteJob(t.Context(), change.Of(action.BeginRun{
			Job: "report", ETag: job.ETag, Due: job.Status.NextRun.AddDate(1, 0, 0),
		})))
		c.pass(time.Minute)
		begun := c.now()
		c.pass(20 * time.Minute)
		c.remove(c.nodes[1], "report")
		if next := c.submit(c.nodes[1], spec).Status.NextRun; next == nil || next.Format(time.DateTime) != "2000-01-01 00:30:00" {
			t.Errorf("a new job of that name runs next at %v", next)
		}
		c.pass(20 * time.Minute)
		if got, want := c.minutes(begun), []string{"00:10", "00:20", "00:30", "00:40"}; !slices.Equal(got, want) {
			t.Errorf("tasks started at %q, want %q", got, want)
		}
	})
}
