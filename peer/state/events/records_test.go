package events_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/state/events"
	"github.com/exitae337/orchestergo/runtime"
)

var dawn = time.Date(2026, 1, 2, 6, 0, 0, 0, time.UTC)

// teller uses the ids of nodes as their names.
var teller = events.Builder{
	Name:    func(id api.NodeID) string { return string(id) },
	IsBatch: func(string) bool { return false },
}

// node returns a node as another one sees it.
func node(id api.NodeID, boot string, status api.NodeStatus, why string) events.Node {
	return events.Node{ID: id, Name: string(id), Boot: boot, Status: status, Why: why}
}

// open returns slot 0 of web, which is wanted but not served.
func open(rec *record.Assignment, gone bool, since time.Time, flaps int) events.VacantSlot {
	return events.VacantSlot{
		Key: record.SlotKey{Job: "web", Incarnation: 1}, Record: rec, Gone: gone, Since: since, OwnerFlaps: flaps, Why: "so it is",
	}
}

// lines returns each event in short: "task.placed web.0@1 → a".
func lines(events []api.Event) []string {
	out := []string{}
	for _, e := range events {
		out = append(out, string(e.Type)+" "+e.Message)
	}
	return out
}

// wantLines fails the test unless the lines of events are want.
func wantLines(t *testing.T, what string, events []api.Event, want ...string) {
	t.Helper()
	if got := lines(events); !slices.Equal(got, want) {
		t.Errorf("%s:\n got %q\nwant %q", what, got, want)
	}
}

// attemptOf returns the nth record that the owner of slot 0 of web writes in an epoch.
func attemptOf(epoch uint64, owner string, n uint64, state api.TaskState, change ...func(*record.Assignment)) *record.Assignment {
	a := &record.Assignment{State: state, AcceptedAt: dawn, Key: record.SlotKey{Job: "web", Incarnation: 1},
		Stamp: gossip.Stamp{Major: epoch, Mid: owner, Minor: n, Writer: owner + ".boot"}}
	if state == api.Running {
		a.StartedAt, a.ContainerID = dawn.Add(1500*time.Millisecond), fmt.Sprint("c", epoch)
	}
	for _, f := range change {
		f(a)
	}
	return a
}

func because(text string) func(*record.Assignment) {
	return func(a *record.Assignment) { a.Reason = text }
}

func restarts(n int) func(*record.Assignment) { return func(a *record.Assignment) { a.Restarts = n } }

func health(h runtime.Health) func(*record.Assignment) {
	return func(a *record.Assignment) {
		a.Health = h
		if h == runtime.Unhealthy {
			a.HealthReport = "GET :80/: 503"
		}
	}
}

func TestSlotEvents(t *testing.T) {
	three := 3
	failed := attemptOf(2, "b", 3, api.Failed, because("exited with code 3"), func(a *record.Assignment) {
		a.Failures, a.ExitCode, a.FinishedAt = 2, &three, dawn.Add(time.Hour)
	})
	done := attemptOf(1<<53-1, "a", 3, api.Complete, func(a *record.Assignment) { a.RanEpoch = 1 })
	for _, c := range []struct {
		name       string
		prev, next *record.Assignment
		lost       bool
		want       []string
	}{
		{"accepted", nil, attemptOf(1, "a", 1, api.Accepted, func(a *record.Assignment) { a.WinReason = "0.871 before b 0.693" }), false,
			[]string{"task.placed web.0@1 → a  0.871 before b 0.693"}},
		{"accepted after a failure", nil, attemptOf(2, "a", 1, api.Accepted,
			func(a *record.Assignment) { a.WinReason, a.AuctionReason = "0.871 before b 0.693", "node c failed" }), false,
			[]string{"task.placed web.0@2 → a  0.871 before b 0.693; node c failed"}},
		{"the image is being pulled", attemptOf(1, "a", 1, api.Accepted), attemptOf(1, "a", 2, api.Pulling, because("41% of 68MiB")), false,
			[]string{"task.pulling web.0@1 on a: 41% of 68MiB"}},
		{"the pull goes on", attemptOf(1, "a", 2, api.Pulling), attemptOf(1, "a", 3, api.Pulling), false, []string{}},
		{"still starting", attemptOf(1, "a", 1, api.Accepted), attemptOf(1, "a", 2, api.Starting), false, []string{}},
		{"running", attemptOf(1, "a", 1, api.Accepted), attemptOf(1, "a", 2, api.Running), false,
			[]string{"task.running web.0@1 on a  after 1m0s"}},
		{"running, and first seen now", nil, attemptOf(1, "a", 7, api.Running), false,
			[]string{"task.placed web.0@1 → a", "task.running web.0@1 on a  after 1.5s"}},
		{"restarted in place", attemptOf(1, "a", 2, api.Running),
			attemptOf(1, "a", 3, api.Starting, restarts(1), func(a *record.Assignment) {
				a.SetReason(reason.New(reason.Restarted, "exited with code 3"))
			}), false,
			[]string{"task.exited web.0@1 on a: exited with code 3; restarted in place (1)"}},
		{"restarted in place, and running before it was seen", attemptOf(1, "a", 2, api.Running),
			attemptOf(1, "a", 4, api.Running, restarts(1), because("oom")), false,
			[]string{"task.exited web.0@1 on a: oom; restarted in place (1)", "task.running web.0@1 on a"}},
		{"the health checks begin", attemptOf(1, "a", 2, api.Running),
			attemptOf(1, "a", 3, api.Running, health(runtime.HealthStarting)), false,
			[]string{}},
		{"healthy", attemptOf(1, "a", 2, api.Running), attemptOf(1, "a", 3, api.Running, health(runtime.Healthy)), false,
			[]string{"task.healthy web.0@1 on a"}},
		{"still healthy", attemptOf(1, "a", 2, api.Running, health(runtime.Healthy)),
			attemptOf(1, "a", 3, api.Running, health(runtime.Healthy)),
			false, []string{}},
		{"unhealthy", attemptOf(1, "a", 2, api.Running, health(runtime.Healthy)),
			attemptOf(1, "a", 3, api.Running, health(runtime.Unhealthy)),
			false,
			[]string{"task.unhealthy web.0@1 on a: GET :80/: 503"}},
		{"failed", attemptOf(2, "b", 2, api.Running), failed, false,
			[]string{"task.failed web.0@2 on b: exited with code 3 (2 attempts in a row)"}},
		{"the same failure again", failed, failed, false, []string{}},
		{"complete", attemptOf(1, "a", 2, api.Running), done, false, []string{"task.complete web.0@1 on a"}},
		{"stopping", attemptOf(1, "a", 2, api.Running), attemptOf(1, "a", 3, api.Stopping), false, []string{}},
		{"stopped", attemptOf(1, "a", 2, api.Stopping), attemptOf(1, "a", 3, api.Stopped, because("not wanted")), false,
			[]string{"task.stopped web.0@1 on a: not wanted"}},
		{"moved to another node", attemptOf(1, "a", 2, api.Running), attemptOf(2, "b", 1, api.Accepted), false,
			[]string{"task.superseded web.0@1 on a: by web.0@2 on b", "task.placed web.0@2 → b"}},
		{"moved from a dead node", attemptOf(1, "a", 2, api.Running), attemptOf(2, "b", 1, api.Accepted), true,
			[]string{"task.placed web.0@2 → b"}},
		{"placed after a failure", failed, attemptOf(3, "a", 1, api.Accepted), false, []string{"task.placed web.0@3 → a"}},
		{"another copy wins after a partition", attemptOf(2, "a", 2, api.Running), attemptOf(2, "b", 1, api.Running), false,
			[]string{"task.superseded web.0@2 on a: by web.0@2 on b", "task.placed web.0@2 → b", "task.running web.0@2 on b  after 1.5s"}},
	} {
		wantLines(t, c.name, teller.Slot(c.prev, c.next, c.lost, dawn.Add(time.Minute)), c.want...)
	}
	e := teller.Slot(attemptOf(2, "b", 2, api.Running), failed, false, dawn)[0]
	if e.Task != "web.0" || e.Attempt() != "web.0@2" || e.Node != "b" || e.Life != 1 || *e.ExitCode != 3 ||
		!e.Time.Equal(dawn.Add(time.Hour)) {
		t.Errorf("got event %+v of the failure", e)
	}
	long := teller.Slot(nil, attemptOf(1, "a", 1, api.Failed, because(strings.Repeat("ü", 100_000))), false, dawn)[1]
	if len(long.Message) > 600 {
		t.Errorf("a message has %d bytes, want at most 600", len(long.Message))
	}
}

// Docker's StartedAt is when a start begins, and a restart may come long after the exit.
func TestTimesOfStartsAndExits(t *testing.T) {
	starting, running := attemptOf(1, "a", 2, api.Starting), attemptOf(1, "a", 3, api.Running)
	crash, written := dawn.Add(3*time.Second), dawn.Add(5*time.Second)
	rebooted := func(a *record.Assignment) { a.Stamp.Writer = "a.other" }
	adopted := func(a *record.Assignment) { a.AcceptedAt, a.ReusedContainer = written, a.ContainerID }
	crashed := func(a *record.Assignment) { a.FinishedAt, a.Crashes.Last = crash, crash }

	for name, c := range map[string]struct {
		before, after *record.Assignment
		want          time.Time
	}{
		"a slow start":         {starting, running, written},
		"a missed version":     {starting, attemptOf(1, "a", 9, api.Running), running.StartedAt},
		"a restarted agent":    {starting, attemptOf(1, "a", 3, api.Running, rebooted), running.StartedAt},
		"an adopted container": {starting, attemptOf(1, "a", 3, api.Running, adopted), running.StartedAt},
		"a delayed restart":    {attemptOf(1, "a", 4, api.Starting, crashed), attemptOf(1, "a", 5, api.Starting, restarts(1)), crash},
	} {
		if got := teller.Slot(c.before, c.after, false, written); len(got) != 1 || !got[0].Time.Equal(c.want) {
			t.Errorf("%s: got %+v, want one event at %s", name, got, c.want)
		}
	}
}

// jobOf returns a version of job web.
func jobOf(life, version uint64, change ...func(*record.Job)) *record.Job {
	spec := api.NewJob()
	spec.Name, spec.Command, spec.Replicas = "web", []string{"run"}, 3
	j := &record.Job{Spec: spec.Spec(), UpdatedAt: dawn, Stamp: gossip.Stamp{Major: life, Minor: version, Writer: "12D3KooWAAAAaaaa0001.x"}}
	for _, f := range change {
		f(j)
	}
	return j
}

func TestJobEvents(t *testing.T) {
	stopped := func(j *record.Job) { j.Stopped = true }
	removed := func(j *record.Job) { j.Removed, j.Stamp.Mid = true, "removed" }
	five := func(j *record.Job) { j.Spec.Replicas = 5 }
	changed := func(j *record.Job) { j.Spec.Command = []string{"other"}; j.RestartSeq = 1 }
	other := func(j *record.Job) { j.Stamp.Writer = "12D3KooWBBBBbbbb0002.y" }
	for _, c := range []struct {
		name       string
		prev, next *record.Job
		want       []string
	}{
		{"created", nil, jobOf(7, 1), []string{"job.created web created with 3 replicas"}},
		{"created and stopped", nil, jobOf(7, 2, stopped), []string{"job.created web created with 3 replicas", "job.stopped web stopped"}},
		{"created after a removal", jobOf(7, 1, removed), jobOf(8, 1), []string{"job.created web created with 3 replicas"}},
		{"scaled", jobOf(7, 1), jobOf(7, 2, five), []string{"job.updated web scaled from 3 to 5"}},
		{"command changed, and restarted", jobOf(7, 1), jobOf(7, 2, changed),
			[]string{"job.updated web restart requested, task configuration changed"}},
		{"written without a change", jobOf(7, 1), jobOf(7, 2), []string{"job.updated web changed"}},
		{"stopped", jobOf(7, 1), jobOf(7, 2, stopped), []string{"job.stopped web stopped"}},
		{"started again", jobOf(7, 2, stopped), jobOf(7, 3), []string{"job.updated web started again"}},
		{"changed while stopped", jobOf(7, 2, stopped), jobOf(7, 3, stopped, five), []string{"job.updated web scaled from 3 to 5"}},
		{"removed", jobOf(7, 1), jobOf(7, 2, removed), []string{"job.removed web removed"}},
		{"removed before it was seen", nil, jobOf(7, 2, removed), []string{"job.removed web removed"}},
		{"removed twice", jobOf(7, 2, removed), jobOf(7, 3, removed), []string{}},
		{"not removed, but gone from the table", jobOf(7, 1), nil,
			[]string{"job.removed web removed from the cluster state, see alarm.set_aside"}},
		{"removed, and gone from the table", jobOf(7, 2, removed), nil, []string{}},
		{"changed on both sides of a partition", jobOf(7, 2), jobOf(7, 2, other, five),
			[]string{"job.conflict web concurrent writes: kept the write from node BBBBbbbb, discarded the write from node AAAAaaaa",
				"job.updated web scaled from 3 to 5"}},
		{"created on both sides of a partition", jobOf(7, 2), jobOf(9, 1, other),
			[]string{"job.conflict web concurrent writes: kept the write from node BBBBbbbb, discarded the write from node AAAAaaaa",
				"job.created web created with 3 replicas"}},
	} {
		got := events.Job(c.prev, c.next, dawn)
		wantLines(t, c.name, got, c.want...)
		for _, e := range got {
			if e.Job != "web" || e.Life == 0 || e.Generation == 0 || e.UID == "" {
				t.Errorf("%s: a field of event %+v is missing or wrong", c.name, e)
			}
		}
	}
}

func TestNodeEvents(t *testing.T) {
	ready := node("n2", "b1", api.NodeReady, "")
	isolated := ready
	isolated.Isolated = true
	failed := node("n2", "b1", api.NodeFailed, "connection refused")
	for _, c := range []struct {
		name string
		prev *events.Node
		next events.Node
		want []string
	}{
		{"new", nil, ready, []string{"node.joined n2", "node.ready n2"}},
		{"new, and not ready", nil, node("n2", "b1", api.NodeStarting, ""), []string{"node.joined n2"}},
		{"left before it was seen", nil, node("n2", "b1", api.NodeLeft, ""), []string{}},
		{"unchanged", &ready, ready, []string{}},
		{"drains", &ready, node("n2", "b1", api.NodeDraining, ""), []string{"node.draining n2"}},
		{"drained", &ready, node("n2", "b1", api.NodeDrained, ""), []string{"node.drained n2"}},
		{"fails", &ready, failed, []string{"node.failed n2: connection refused"}},
		{"restarts", &ready, node("n2", "b1", api.NodeRestarting, "restarting"), []string{"node.restarting n2: restarting"}},
		{"restarted before it was seen to be gone", &ready, node("n2", "b2", api.NodeReady, ""), []string{"node.ready n2"}},
		{"is back", &failed, ready, []string{"node.ready n2"}},
		{"leaves", &ready, node("n2", "b1", api.NodeLeft, "removed by node X"), []string{"node.left n2: removed by node X"}},
		{"isolated", &ready, isolated, []string{"node.isolated n2: cannot reach any other node"}},
		{"not isolated any more", &isolated, ready, []string{"node.ready n2: can reach other nodes again"}},
	} {
		got, _ := c.next.Changed(c.prev, dawn)
		wantLines(t, c.name, got, c.want...)
	}
}

func TestAlarmEvents(t *testing.T) {
	on := map[string]events.Alarm{"driver/n2/docker": {
		Kind: api.EventAlarmDriver, Node: "n2", Name: "n2", Since: dawn, What: "driver docker does not work", Over: "driver docker works",
	}}
	wantLines(t, "an alarm begins", events.Alarms(nil, on, dawn), "alarm.driver n2: driver docker does not work")
	wantLines(t, "it goes on", events.Alarms(on, on, dawn))
	wantLines(t, "it ends", events.Alarms(on, nil, dawn), "alarm.cleared n2: driver docker works")
}

// A slot that nobody serves is told once as pending or lost, however long that lasts.
func TestOpenEvents(t *testing.T) {
	running, stopped := attemptOf(2, "a", 2, api.Running), attemptOf(2, "a", 3, api.Stopped)
	var state events.VacancyEvent
	step := func(next events.VacantSlot, after time.Duration, want ...string) {
		t.Helper()
		var got []api.Event
		got, state = teller.Vacant(state, next, dawn.Add(after))
		wantLines(t, "after "+after.String(), got, want...)
	}
	step(open(nil, false, dawn, 0), 0)
	step(open(nil, false, dawn, 0), events.PendingAfter, "task.pending web.0: so it is")
	step(open(nil, false, dawn, 0), time.Hour)
	step(open(running, true, dawn, 0), time.Hour, "task.lost web.0@2 on a: so it is")
	step(open(running, true, dawn, 0), 2*time.Hour)
	wantLines(t, "after the node came back", teller.Returned(state, running, dawn), "task.running web.0@2 on a: its node is back")
	for _, gone := range []*record.Assignment{nil, stopped, attemptOf(3, "b", 1, api.Accepted)} {
		wantLines(t, "after another attempt", teller.Returned(state, gone, dawn))
	}
	step(open(running, true, dawn, 1), 3*time.Hour, "task.lost web.0@2 on a: so it is")
	step(open(stopped, false, dawn, 1), 3*time.Hour, "task.pending web.0: so it is")
	step(open(attemptOf(2, "a", 3, api.Failed), false, dawn, 1), 3*time.Hour)
}

// drawRecords draws the records that owners write of one slot, in order.
func drawRecords(t *rapid.T) []*record.Assignment {
	var out []*record.Assignment
	epoch := uint64(0)
	for len(out) < 12 {
		epoch += rapid.Uint64Range(1, 2).Draw(t, "epochs")
		owner := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "owner")
		n, restart := uint64(0), 0
		write := func(s api.TaskState) {
			n++
			out = append(out, attemptOf(epoch, owner, n, s, restarts(restart), because(fmt.Sprint(s, n))))
		}
		write(api.Accepted)
		for rapid.IntRange(0, 5).Draw(t, "goes on") > 0 {
			last := out[len(out)-1].State
			next := map[api.TaskState][]api.TaskState{
				api.Accepted: {api.Pulling, api.Starting, api.Running, api.Failed, api.Stopping},
				api.Pulling:  {api.Pulling, api.Starting, api.Running, api.Failed, api.Stopping},
				api.Starting: {api.Running, api.Failed, api.Stopping},
				api.Running:  {api.Starting, api.Failed, api.Complete, api.Stopping},
				api.Stopping: {api.Stopped},
			}[last]
			if next == nil {
				break
			}
			s := rapid.SampledFrom(next).Draw(t, "state")
			if last == api.Running && s == api.Starting {
				restart++
			}
			write(s)
		}
	}
	return out
}

// lastEvents lists the types that the last event of a slot may have, by the state in its record.
var lastEvents = map[api.TaskState][]api.EventType{
	api.Accepted: {api.EventTaskPlaced},
	api.Pulling:  {api.EventTaskPulling},
	api.Starting: {api.EventTaskPlaced, api.EventTaskPulling, api.EventTaskExited},
	api.Running:  {api.EventTaskRunning},
	api.Stopping: {api.EventTaskPlaced, api.EventTaskPulling, api.EventTaskExited, api.EventTaskRunning},
	api.Failed:   {api.EventTaskFailed}, api.Stopped: {api.EventTaskStopped}, api.Complete: {api.EventTaskComplete},
}

// A node may miss some of a slot's records. Its last event still says what the last record says,
// and no event comes twice. Different nodes give the end of an attempt the same uid.
func TestEventsReplayToTheLastView(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t)
		ends := map[string]string{} // uid of the final event of each attempt
		for viewer := range 3 {
			var prev *record.Assignment
			seen := map[string]bool{}
			var last api.Event
			for i, next := range records {
				if viewer > 0 && i < len(records)-1 && rapid.Bool().Draw(t, "missed") {
					continue
				}
				for _, e := range teller.Slot(prev, next, false, dawn) {
					if seen[e.UID] {
						t.Fatalf("the same event came twice: %s", e.Message)
					}
					seen[e.UID], last = true, e
				}
				prev = next
				if !slices.Contains(lastEvents[next.State], last.Type) ||
					last.Epoch != next.Epoch() || string(last.Node) != next.Stamp.Mid {
					t.Fatalf("the record says %s@%d on %s, but the last event %s %s",
						next.State, next.Epoch(), next.Stamp.Mid, last.Type, last.Message)
				}
				if next.State.Final() {
					key := fmt.Sprint(next.Epoch(), next.Owner(), next.State)
					if ends[key] != "" && ends[key] != last.UID {
						t.Fatalf("%s has the uids %s and %s", last.Message, ends[key], last.UID)
					}
					ends[key] = last.UID
				}
			}
		}
	})
}

// The last event about a node says what its status is, and no event comes twice.
func TestNodeEventsReplayToTheLastView(t *testing.T) {
	types := map[api.NodeStatus]api.EventType{api.NodeReady: api.EventNodeReady, api.NodeDraining: api.EventNodeDraining,
		api.NodeDrained:    api.EventNodeDrained,
		api.NodeRestarting: api.EventNodeRestarting, api.NodeFailed: api.EventNodeFailed, api.NodeLeft: api.EventNodeLeft}
	rapid.Check(t, func(t *rapid.T) {
		var prev *events.Node
		var last api.EventType
		seen := map[string]bool{}
		become := map[api.NodeStatus][]api.NodeStatus{
			api.NodeStarting:   {api.NodeStarting, api.NodeReady, api.NodeFailed},
			api.NodeReady:      {api.NodeReady, api.NodeFailed, api.NodeRestarting},
			api.NodeRestarting: {api.NodeRestarting, api.NodeReady, api.NodeFailed},
			api.NodeFailed:     {api.NodeFailed, api.NodeReady},
		}
		boot, status := 0, api.NodeStarting
		for range rapid.IntRange(1, 20).Draw(t, "looks") {
			if rapid.IntRange(0, 4).Draw(t, "restarted") == 0 {
				boot++
				status = api.NodeStarting
			}
			status = rapid.SampledFrom(become[status]).Draw(t, "status")
			events, is := node("n2", fmt.Sprint(boot), status, "").Changed(prev, dawn)
			for _, e := range events {
				if seen[e.UID] {
					t.Fatalf("the same event came twice: %s %s", e.Type, e.Message)
				}
				seen[e.UID], last = true, e.Type
			}
			if want := types[status]; want != "" && last != want {
				t.Fatalf("the node is %s, but the last event is %s", status, last)
			}
			prev = &is
		}
	})
}
