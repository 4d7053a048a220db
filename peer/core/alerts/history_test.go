package alerts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/runtime"
)

// A watcher makes the list of a node every ten seconds, as its monitor does.
type watcher struct {
	*nodetest.Watched
	history alerts.History
	last    api.Alert // about the job app
	seen    []string  // the kinds of the alerts about app, once for each change
}

func watchApp(t *testing.T, edit func(*api.Job)) *watcher {
	c := &watcher{Watched: nodetest.NewWatched(t, 0)}
	c.AddApp(edit)
	return c
}

func (c *watcher) watch(d time.Duration) {
	for range d / (10 * time.Second) {
		c.Wait(10 * time.Second)
		var kinds []string
		for _, a := range c.history.List(alerts.Input{World: c.World(c.Now)}) {
			if a.Job == "app" {
				c.last = a
				kinds = append(kinds, string(a.Kind))
			}
		}
		c.seen = slices.Compact(append(c.seen, strings.Join(kinds, " ")))
	}
}

// saw fails unless the alerts about app have changed like that since the last call.
func (c *watcher) saw(when string, want ...string) {
	c.T.Helper()
	if !slices.Equal(c.seen, want) {
		c.T.Fatalf("%s: got the alerts %q (%s), want %q", when, c.seen, c.last.Message, want)
	}
	c.seen = nil
}

func TestServiceThatNeverGetsReady(t *testing.T) {
	c := watchApp(t, func(*api.Job) {})
	c.AcceptApp()
	c.Runs(runtime.HealthStarting)
	c.watch(290 * time.Second)
	c.saw("while it may be starting", "")
	c.watch(time.Minute)
	c.Says(c.last, "app has no ready task: app.0 is running but has not passed", "orch ps --all --no-trunc app")
	c.history = alerts.History{}
	c.watch(time.Minute)
	c.saw("through a restart of the agent", "service_down")
	c.Runs(runtime.Unhealthy)
	c.watch(time.Minute)
	c.saw("when a cause shows", "service_down")
	c.Says(c.last, "app.0 is failing its health check", "orch inspect app.0")
	c.Runs(runtime.Healthy)
	c.watch(time.Minute)
	c.saw("when it is ready", "")
}

func TestOutageWithACauseIsOneAlert(t *testing.T) {
	c := watchApp(t, func(*api.Job) {})
	c.watch(20 * time.Minute)
	c.saw("while no node takes it", "", "task_unserved")
}

func TestJobMayAllowALongStart(t *testing.T) {
	c := watchApp(t, func(j *api.Job) { j.StartTimeout = api.Duration(time.Hour) })
	c.AcceptApp()
	c.watch(50 * time.Minute)
	c.saw("while it starts", "")
}

func TestShortOutagesAddUp(t *testing.T) {
	for cause, want := range map[string][]string{"unknown": {"", "service_down", ""}, "updates": {""}} {
		c := watchApp(t, func(*api.Job) {})
		for i := range 12 {
			if cause == "updates" {
				spec := c.Table.Job("app").Spec
				spec.Command = []string{fmt.Sprint("v", i)}
				c.Write(change.Replace(spec.Spec(), api.WriteOptions{}))
			}
			if cause == "updates" || i == 0 {
				c.AcceptApp()
			}
			c.Runs(runtime.HealthStarting)
			c.watch(time.Minute)
			c.Runs(runtime.Healthy)
			c.Tell(action.Report{State: api.Running, Proven: true})
			c.watch(time.Minute)
		}
		c.watch(5 * time.Minute)
		c.saw(cause, want...)
	}
}

func TestEverySecondRunFails(t *testing.T) {
	c := watchApp(t, func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "* * * * *" })
	run := func(ends ...api.TaskState) {
		for _, end := range ends {
			beginRun(c.Watched, false)
			c.AcceptApp()
			c.Runs("")
			c.Tell(action.Report{State: end, Failed: end == api.Failed})
			c.watch(time.Minute)
		}
	}
	pair := []api.TaskState{api.Failed, api.Complete}
	run(slices.Repeat(pair, 2)...)
	c.saw("at first", "run_failed", "", "run_failed", "")
	run(slices.Repeat(pair, 5)...)
	c.saw("from the third failure on", "run_failed")
	c.Says(c.last, "flapping (7 times in the last hour), currently resolved: the run of job app", "orch logs app")
	run(slices.Repeat(pair[1:], 5)...)
	c.saw("after good runs", "run_failed", "")
	run(api.Failed)
	dismiss(c.Watched)
	c.watch(10 * time.Second)
	c.saw("after a dismissal", "run_failed", "")
}

func TestUnplacedRunsDoNotComeAndGo(t *testing.T) {
	c := watchApp(t, func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "* * * * *" })
	for range 8 {
		beginRun(c.Watched, false)
		c.watch(time.Minute)
	}
	c.seen = nil
	beginRun(c.Watched, false)
	c.watch(10 * time.Second)
	c.saw("when a run begins", "run_missed")
}

func TestNodeWithManyShortAbsences(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	alive := slices.Clone(c.Others)
	var history alerts.History
	isListedAfter := func(d time.Duration) bool {
		c.Wait(d)
		all := history.List(alerts.Input{World: c.World(c.Now)})
		return slices.ContainsFunc(all, func(a api.Alert) bool { return a.Kind == api.AlertNodeAway })
	}

	c.Wait(time.Minute)
	var got []bool
	for range 6 {
		c.SetAway("n2")
		isListedAfter(15 * time.Second)
		copy(c.Others, alive)
		got = append(got, isListedAfter(6*time.Second))
	}
	if want := []bool{false, false, false, false, true, true}; !slices.Equal(got, want) {
		t.Errorf("after each return, the alert is listed: got %v, want %v", got, want)
	}
}
