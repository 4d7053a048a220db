package dashboard_test

import (
	"context"
	"fmt"
	"html"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/testkit"
)

// outage is a shop with three nodes, to which a test makes things happen in virtual time. Its
// events have no messages.
type outage struct {
	*shop
	nodes     []api.Node
	events    []api.Event
	forecasts int
}

const n1, n2, n3 = 0, 1, 2

func newOutage() *outage {
	o := &outage{shop: newShop()}
	o.job.Driver = "docker"
	for i := range 3 {
		o.nodes = append(o.nodes, api.Node{ID: nodeID(i), Name: fmt.Sprint("n", i+1), Status: api.NodeReady, Self: i == n1})
	}
	return o
}

func (o *outage) Nodes(context.Context) ([]api.Node, error) { return o.nodes, nil }

func (o *outage) Version(context.Context) (api.Version, error) { return api.Version{}, nil }

func (o *outage) Events(_ context.Context, f api.EventFilter, each func(api.Event) error) error {
	after, _ := strconv.Atoi(f.After)
	for _, e := range o.events[after:] {
		if err := each(e); err != nil {
			return err
		}
	}
	return nil
}

func (o *outage) NodeLoss(context.Context, string) (api.NodeLoss, error) {
	o.forecasts++
	return api.NodeLoss{Tasks: []api.TaskFate{
		{Task: "web.0", Fate: api.FateMoves}, {Task: "web.1", Job: o.job.Name, Fate: api.FateMoves},
		{Task: "db.0", Fate: api.FateDown, Reason: nasty},
	}}, nil
}

// A step is an event of a node, or of the shop's task on that node.
type step struct {
	what api.EventType
	node int
}

// do makes the steps happen, one a second.
func (o *outage) do(steps ...step) {
	for _, s := range steps {
		node, task := &o.nodes[s.node], &o.task.Task
		e := api.Event{ID: fmt.Sprint(len(o.events) + 1), Type: s.what, Time: time.Now(), Seen: time.Now()}
		e.Node, e.NodeName = node.ID, node.Name

		family, state, _ := strings.Cut(string(s.what), ".")
		switch {
		case s.what == api.EventNodeSilent:
			node.Silent = true
		case s.what == api.EventNodeIsolated:
		case s.what == api.EventAlarmDriver:
			e.Driver = "docker"
			node.Unusable = []string{e.Driver}
		case s.what == api.EventAlarmCleared:
			e.Driver = "docker"
			node.Unusable = nil
		case family == "node":
			node.Status, node.Silent, node.SeenAt = api.NodeStatus(state), false, time.Now()
		case s.what == api.EventTaskPlaced:
			task.Epoch++
			task.State, task.Node, task.NodeName = api.Starting, node.ID, node.Name
		case s.what == api.EventTaskHealthy:
			task.Health = state
		case s.what != api.EventTaskSuperseded:
			task.State = api.TaskState(state)
		}

		if family == "task" {
			e.Job, e.Task, e.Epoch = task.Job, task.ID, task.Epoch
			e.Time = e.Time.Add(time.Minute) // the clock of the task's node is wrong
		}
		o.events = append(o.events, e)
		time.Sleep(time.Second)
	}
}

var (
	silent     = step{api.EventNodeSilent, n2}
	dead       = step{api.EventNodeFailed, n2}
	back       = step{api.EventNodeReady, n2}
	restarting = step{api.EventNodeRestarting, n2}
	engineDown = step{api.EventAlarmDriver, n2}
	engineUp   = step{api.EventAlarmCleared, n2}
	lost       = step{api.EventTaskLost, n2}
	superseded = step{api.EventTaskSuperseded, n2}
	placed     = step{api.EventTaskPlaced, n3}
	running    = step{api.EventTaskRunning, n3}
)

// incidentsIn returns the text of the incidents in a view, with times as minutes and seconds.
func incidentsIn(page string) string {
	items := regexp.MustCompile(`(?s)<li id="incident-.*?</li>`).FindAllString(page, -1)
	text := regexp.MustCompile(`<.*?>|2000-01-01 00:| UTC`).ReplaceAllString(strings.Join(items, " "), "")
	return html.UnescapeString(strings.Join(strings.Fields(text), " "))
}

// withVolumes is an outage with its own list of volumes.
type withVolumes struct {
	*outage
	list []api.VolumeCopy
}

func (w withVolumes) Volumes(context.Context) ([]api.VolumeCopy, error) { return w.list, nil }

func TestCountdownNeedsACopy(t *testing.T) {
	primary := api.VolumeCopy{Name: "data", Node: nodeID(n2), Used: true}
	for name, c := range map[string]struct {
		list []api.VolumeCopy
		want bool
	}{
		"no copy":             {[]api.VolumeCopy{primary, {Name: "other", Node: nodeID(n1), Copy: true}}, false},
		"an unreachable copy": {[]api.VolumeCopy{primary, {Name: "data", Node: nodeID(n3), Copy: true}}, false},
		"an unused volume":    {[]api.VolumeCopy{primary, {Name: "data", Node: nodeID(n1)}}, false},
		"a copy":              {[]api.VolumeCopy{primary, {Name: "data", Node: nodeID(n1), Copy: true}}, true},
		"network storage":     {[]api.VolumeCopy{{Name: "data", Node: nodeID(n2), Shared: true}}, true},
		"unknown":             {nil, true},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			o := newOutage()
			o.job.Copies, o.job.FailoverAfter = 1, api.Duration(time.Minute)
			o.job.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
			o.do(dead, step{api.EventNodeFailed, n3})

			p := dashboard.New(withVolumes{o, c.list}, nil)
			for _, query := range []string{"", "?job=shop-db", "?task=shop-db.0"} {
				if got := strings.Contains(viewOf(t, p, reader, query), " data-countdown>"); got != c.want {
					t.Errorf("%s, %q: got a countdown %t, want %t", name, query, got, c.want)
				}
			}
		})
	}
}

func TestIncidents(t *testing.T) {
	for name, c := range map[string]struct {
		steps []step
		then  func(*outage)
		want  string
	}{
		"silence": {steps: []step{silent}, want: "Waiting n2 went silent at 00:00; shop-db.0 is still unreachable."},
		"a spare starts": {
			steps: []step{silent, superseded, placed},
			want:  "Repairing n2 went silent at 00:00; shop-db.0 (starting on n3) is still unreachable.",
		},
		"a power cut": {
			steps: []step{silent, superseded, placed, running, dead},
			want: "Repaired n2 went silent at 00:00 and was declared unreachable after 4 s; " +
				"1 task ran again after 3 s, and no task was left down.",
		},
		"a stall": {
			steps: []step{silent, back},
			want: "Repaired n2 went silent at 00:00 and returned after 1 s; " +
				"1 task came back with the node, and no task was left down.",
		},
		"a reboot": {
			steps: []step{dead, back, {api.EventTaskRunning, n2}},
			want: "Repaired n2 became unreachable at 00:00 and returned after 1 s; " +
				"1 task came back with the node, and no task was left down.",
		},
		"another node notices first": {
			steps: []step{superseded, placed, running, dead},
			want:  "Repaired n2 became unreachable at 00:03; 1 task ran again by then, and no task was left down.",
		},
		"the replacement is not healthy yet": {
			steps: []step{dead, lost, placed, running}, then: func(o *outage) { o.task.Task.Health = "starting" },
			want: "Repairing n2 became unreachable at 00:00; shop-db.0 (starting on n3) is still down.",
		},
		"the replacement is healthy": {
			steps: []step{dead, lost, placed, running, {api.EventTaskHealthy, n3}},
			want:  "Repaired n2 became unreachable at 00:00; 1 task ran again after 4 s, and no task was left down.",
		},
		"the replacement fails": {
			steps: []step{dead, lost, placed, {api.EventTaskFailed, n3}},
			want:  "1 task down n2 became unreachable at 00:00; shop-db.0 is still down.",
		},
		"the second node fails too": {
			steps: []step{dead, lost, placed, running, {api.EventNodeFailed, n3}, {api.EventTaskLost, n3}},
			want: "1 task down n3 became unreachable at 00:04; shop-db.0 is still down. " +
				"Repaired n2 became unreachable at 00:00; 1 task ran again after 3 s, and no task was left down.",
		},
		"a failover is pending": {
			steps: []step{dead}, then: func(o *outage) { o.job.FailoverAfter = api.Duration(2 * time.Minute) },
			want: "1 task down n2 became unreachable at 00:00; shop-db.0 (earliest failover 02:00) is still down.",
		},
		"data without a copy never fails over": {
			steps: []step{dead}, then: func(o *outage) { o.job.FailoverAfter, o.task.Task.Home = api.Duration(time.Minute), nodeID(n2) },
			want: "1 task down n2 became unreachable at 00:00; shop-db.0 is still down.",
		},
		"a global task": {
			steps: []step{dead, lost}, then: func(o *outage) { o.job.Type = api.GlobalJob },
			want: "Nothing to repair n2 became unreachable at 00:00; no task was left down.",
		},
		"a completed task": {
			steps: []step{{api.EventTaskComplete, n2}, dead},
			want:  "Nothing to repair n2 became unreachable at 00:01; no task was left down.",
		},
		"the node is removed": {
			steps: []step{dead, lost, {api.EventNodeLeft, n2}},
			want:  "1 task down n2 became unreachable at 00:00 and has been removed; shop-db.0 is still down.",
		},
		"the events have expired": {
			steps: []step{dead, lost}, then: func(*outage) { time.Sleep(48 * time.Hour) },
			want: "1 task down n2 became unreachable at 00:00; shop-db.0 is still down.",
		},
		"the return was missed": {
			steps: []step{dead}, then: func(o *outage) { o.nodes[n2].Status = api.NodeReady },
			want: "Repaired n2 became unreachable at 00:00 and has returned; no task was left down.",
		},
		"a host shuts down": {
			steps: []step{restarting, superseded, placed, running},
			want:  "Repaired n2 shut down at 00:00; 1 task ran again after 3 s, and no task was left down.",
		},
		"the serving node is cut off": {
			steps: []step{dead, {api.EventNodeIsolated, n1}, back},
			want: "Repaired n2 became unreachable at 00:00 and returned after 2 s; 1 task came back with the node, " +
				"and no task was left down. n1 could reach no other node, so it may have been cut off itself.",
		},
		"the job is stopped meanwhile": {
			steps: []step{dead, back, {api.EventTaskStopped, n2}}, then: func(o *outage) { o.task.Task.Desired = "stopped" },
			want: "Nothing to repair n2 became unreachable at 00:00 and returned after 1 s; no task was left down.",
		},
		"the spare is stopped before it is healthy": {
			steps: []step{
				silent, superseded, placed, running, back,
				{api.EventTaskPlaced, n2}, {api.EventTaskRunning, n2}, {api.EventTaskHealthy, n2},
			},
			want: "Repaired n2 went silent at 00:00 and returned after 4 s; 1 task came back with the node, and no task was left down.",
		},
		"the engine stops": {
			steps: []step{engineDown, superseded, placed, running},
			want:  "Repaired n2 lost its docker driver at 00:00; 1 task ran again after 3 s, and no task was left down.",
		},
		"the engine restarts": {
			steps: []step{engineDown, engineUp},
			want: "Repaired n2 lost its docker driver at 00:00 and recovered after 1 s; 1 task came back with the node, " +
				"and no task was left down.",
		},
		"the agent restarts without its engine": {
			steps: []step{engineDown, restarting, back},
			want:  "Waiting n2 lost its docker driver at 00:00; shop-db.0 is still unreachable.",
		},
		"the node dies after its engine": {
			steps: []step{engineDown, dead, engineUp},
			want:  "1 task down n2 lost its docker driver at 00:00 and was declared unreachable after 1 s; shop-db.0 is still down.",
		},
		"a process needs no engine": {
			steps: []step{engineDown}, then: func(o *outage) { o.job.Driver = "process" },
			want: "Nothing to repair n2 lost its docker driver at 00:00; no task was left down.",
		},
		"an agent restarts": {steps: []step{restarting, back}},
		"an old repair":     {steps: []step{dead, lost, placed, running}, then: func(*outage) { time.Sleep(2 * time.Hour) }},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				o := newOutage()
				p := dashboard.New(o, nil)
				for _, s := range c.steps {
					o.do(s)
					viewOf(t, p, admin, "")
				}
				if c.then != nil {
					c.then(o)
				}

				for _, query := range []string{"", "?project=shop", "?events", "?save"} {
					if got := incidentsIn(viewOf(t, p, admin, query)); got != c.want {
						t.Errorf("/%s:\ngot  %q\nwant %q", query, got, c.want)
					}
				}
			})
		})
	}
}

func TestRepairIsDrawn(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		o := newOutage()
		o.nodes[n3].Name = "<script>"
		o.do(silent)
		shows(t, o, "", "served by", ">n1<", "Lost contact with 1 node.", `class="outage wait"`, "<b>silent</b>")
		o.do(superseded, placed, running)
		shows(t, o, "", "shop-db.0 (spare)", "shop-db.0 moves from n2 to &lt;script&gt;", "<i>spare</i>")
		o.do(dead)
		shows(t, o, "", `class="outage bad"`, "<i>from n2</i>")
	})
}

// A task that reclaims its slot has been running since before its placement, and one record reports both.
func TestReclaimedTaskIsDrawnOnce(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		o := newOutage()
		o.do(silent, superseded, placed, running)
		o.do(step{api.EventTaskSuperseded, n3}, step{api.EventTaskPlaced, n2}, step{api.EventTaskRunning, n2})
		reclaim := o.events[4:]
		reclaim[0].Seen = reclaim[2].Seen
		reclaim[1].Seen = reclaim[2].Seen
		reclaim[2].Time = o.events[0].Time
		o.do(back)

		for _, query := range []string{"", "?events"} {
			page := viewOf(t, dashboard.New(o, nil), admin, query)
			if got := strings.Count(page, `class="stay"`); got != 3 {
				t.Errorf("/%s: got %d bars, want 3: the original, its spare, and the original again", query, got)
			}
		}
	})
}

func TestChartOfASlowRepair(t *testing.T) {
	for delay, tick := range map[time.Duration]string{2 * time.Minute: ">150 s<", 10 * time.Minute: ">10 min<"} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			o := newOutage()
			o.do(silent, dead, lost)
			time.Sleep(delay)
			o.do(placed, running)
			time.Sleep(time.Minute)
			shows(t, o, "", `"key wait">silent<`, `"key bad">unreachable<`, tick)
		})
	}
}

func TestUnequalRepairsAreARange(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		o := newOutage()
		second := o.task.Task
		second.ID = "shop-db.1"
		o.do(dead, lost, placed, running)
		o.task.Task = second
		o.do(lost, placed, running)
		shows(t, o, "", "2 tasks ran again <b>after 3 s to 6 s</b>")
	})
}

func TestJobWithoutTasksIsDown(t *testing.T) {
	o := newOutage()
	o.job.Status = &api.Status{State: api.JobDegraded, Wanted: 1, Pending: 1}
	shows(t, o, "", `"state bad">degraded, none running`)
	o.nodes[n2].Status = api.NodeFailed
	shows(t, o, "", `"state bad">degraded, none running`)
}

func TestForecast(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		o := newOutage()
		shows(t, o, "?node=n2", "If this node fails", "1 task would stay down, 2 tasks would move.", ">db.0<", "&lt;script", ">web.1<")

		o.forecasts = 0
		p := dashboard.New(o, unchanged)
		for range 12 {
			viewOf(t, p, admin, "?node=n2")
			time.Sleep(5 * time.Second)
		}
		if o.forecasts != 1 {
			t.Errorf("got %d forecasts in a minute without changes, want 1", o.forecasts)
		}
	})
}
