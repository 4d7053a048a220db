package core_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/notify"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// secretOutput stands for what a task has written, which no alert may have.
const secretOutput = "password=hunter2"

// watched is a node of four, on which the job db runs with its data, and whose alerts a test reads.
type watched struct {
	*copying
	reports map[api.NodeID][]alerts.Condition
	awards  uint64
}

func newWatched(t *testing.T, copies int) *watched {
	c := &watched{copying: newCopying(t, copies, "3", nil), awards: 100}
	c.write(change.Stop("web", api.WriteOptions{})) // each core of the tests has it
	return c
}

// wants fails unless the alerts about jobs and data have these ids, and returns the last of them.
func (c *watched) wants(when string, ids ...string) (last api.Alert) {
	c.t.Helper()
	var got []string
	for _, a := range alerts.List(alerts.Input{World: c.World(c.now), Reports: c.reports}) {
		if a.Job == "" && a.Volume == "" {
			continue
		}
		if text := a.Message + a.Command; strings.Contains(text, secretOutput) || strings.Contains(text, "%!") || a.Command == "" {
			c.t.Errorf("%s: the alert is %+v", when, a)
		}
		got, last = append(got, a.ID), a
	}
	if !slices.Equal(got, ids) {
		c.t.Fatalf("%s: the alerts are %q (%s), want %q", when, got, last.Message, ids)
	}
	return last
}

func (c *watched) says(a api.Alert, message, command string) {
	c.t.Helper()
	if !strings.Contains(a.Message, message) || a.Command != command {
		c.t.Errorf("the alert says %q and names %q, want %q and %q", a.Message, a.Command, message, command)
	}
}

func (c *watched) write(ch change.Change) {
	c.t.Helper()
	j, err := c.Editor().Next(ch, c.now)
	testkit.Must(c.t, err)
	recs, err := j.Records(c.now)
	testkit.Must(c.t, err)
	c.take(recs...)
}

// pass lets time pass while db.0 runs. The node has no engine that would say so.
func (c *watched) pass(d time.Duration) {
	c.copying.pass(d)
	c.Report(action.Report{Key: c.Job("db").Slot(0), Epoch: 1, State: api.Running}, c.now)
	c.take(c.Outbox()...)
}

// add creates the job app.
func (c *watched) add(edit func(*api.Job)) {
	spec := api.NewJob()
	spec.Name, spec.Driver = "app", "fake"
	edit(&spec)
	create(c.t, c.Core, c.table, spec.Spec(), c.now)
}

// accept has this node accept the next attempt at app.0.
func (c *watched) accept() {
	c.t.Helper()
	slot := bidding.AwardSlot{Epoch: 1}
	if a := c.Slot(c.Job("app").Slot(0)); a != nil {
		slot.Epoch, slot.Failures = a.Epoch()+1, a.Failures
	}
	job, _ := c.table.Get(record.JobKey("app"))
	c.awards++
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: c.awards, Slots: []bidding.AwardSlot{slot}}
	accepted, refusals := c.Accept("b", award, job, nil, c.now)
	if len(accepted) != 1 {
		c.t.Fatalf("the node refuses the slot: %+v", refusals)
	}
	c.take(accepted...)
}

// tell reports r of the current attempt at app.0.
func (c *watched) tell(r action.Report) {
	r.Key = c.Job("app").Slot(0)
	r.Epoch = c.Slot(r.Key).Epoch()
	c.Report(r, c.now)
	c.take(c.Outbox()...)
}

func (c *watched) runs(health runtime.Health) {
	c.tell(action.Report{State: api.Running,
		Container: &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.now, Health: health, HealthReport: secretOutput}})
}

func (c *watched) fails() {
	c.tell(action.Report{State: api.Failed, Failed: true, Reason: secretOutput})
}

// restarts starts app.0 again in place, after a crash with its pause or for another cause.
func (c *watched) restarts(crashed bool) {
	if crashed {
		c.tell(action.Report{State: api.Starting, Ended: c.now, Reason: secretOutput})
	}
	a := c.Slot(c.Job("app").Slot(0))
	c.Starting(action.Start{Key: a.Key, Epoch: a.Epoch(), Restarts: a.Restarts + 1, Why: secretOutput, Crashed: crashed}, c.now)
	c.runs("")
}

func (c *watched) wait(d time.Duration) { c.now = c.now.Add(d) }

// dismiss dismisses all past events, and returns the records.
func (c *watched) dismiss() (recs []gossip.Record) {
	for _, e := range alerts.Events(alerts.Input{World: c.World(c.now), Reports: c.reports}) {
		r, err := c.Editor().Dismiss(e.Key, e.At, c.now)
		if err != nil {
			c.t.Fatal(err)
		}
		recs = append(recs, r)
	}
	c.take(recs...)
	return recs
}

// beginRun lets the next run of app begin, or be skipped.
func (c *watched) beginRun(skip bool) {
	j := c.Job("app")
	c.now = j.Due
	c.write(change.Of(action.BeginRun{Job: "app", ETag: j.ETag, Due: j.Due, Skip: skip}))
	if runs := c.Job("app").Incarnation(); !skip && runs != j.Due.UnixMilli() {
		c.t.Fatalf("the run of %s has not begun", j.Due)
	}
}

func TestAlertOfTasksWithoutRoom(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(j *api.Job) { j.Replicas, j.Resources.Memory = 40, 1<<40 })
	created := c.now
	c.wait(10 * time.Second)
	c.wants("while the auction may go on")
	c.wait(time.Minute)
	a := c.wants("after a minute", "task_unserved/app")
	c.says(a, "app.0 does not run: no node that may run it has room for it (40 tasks in all)", "orch explain app")
	if !a.Since.Equal(created) {
		t.Errorf("it began at %s, want %s", a.Since, created)
	}
	c.write(change.Stop("app", api.WriteOptions{}))
	c.wait(time.Minute)
	c.wants("when the job is stopped")
}

func TestNoAlertOfASlowStart(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(*api.Job) {})
	c.accept()
	c.tell(action.Report{State: api.Pulling})
	c.wait(4 * time.Minute)
	c.wants("while the image is pulled")
	c.runs(runtime.HealthStarting)
	c.wait(time.Minute)
	c.wants("before the first check has passed")
	c.runs(runtime.Unhealthy)
	c.says(c.wants("when the checks fail", "task_unhealthy/app"), "app.0 fails its health check", "orch inspect app.0")
	moved := *c.Slot(c.Job("app").Slot(0))
	moved.Earlier = &record.Earlier{Epoch: 1, Node: nodeID("n2"), Hash: moved.Hash, StartedAt: c.now}
	moved.Stamp.Major++
	r, err := moved.Record(c.now)
	testkit.Must(t, err)
	c.take(r)
	c.wants("while the attempt before goes on beside it", "task_unhealthy/app")
	c.runs(runtime.Healthy)
	c.wants("when they pass")
}

func TestAlertOfATaskThatAnswersNobody(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(j *api.Job) {
		j.Ports = []api.Port{{Published: 8080, Target: 80, Mode: "ingress"}, {Published: 8443, Target: 443, Mode: "ingress"}}
	})
	c.accept()
	container := &runtime.Container{ID: "w", State: runtime.Running, StartedAt: c.now, Listens: []uint16{81}}
	c.tell(action.Report{State: api.Running, Container: container})
	c.wait(50 * time.Second)
	c.wants("while it may still be starting")
	c.wait(time.Minute)
	c.says(c.wants("when it listens elsewhere", "task_unserved/app"), "does not listen on port 80, to which port 8080", "orch services")
	container.Listens = []uint16{80}
	c.tell(action.Report{State: api.Running, Container: container})
	c.wants("when it listens on one of them")
	c.tell(action.Report{State: api.Running, Container: container}.Because(reason.New(reason.Paused)))
	c.wants("when it has just been paused")
	c.wait(time.Minute)
	c.says(c.wants("when it stays paused", "task_unserved/app"), "app.0 is paused on node n1", "orch restart app.0")
}

func TestAlertOfCrashes(t *testing.T) {
	for _, each := range []time.Duration{2 * time.Second, 4 * time.Minute} {
		t.Run(each.String(), func(t *testing.T) {
			c := newWatched(t, 0)
			c.add(func(*api.Job) {})
			c.accept()
			c.runs("")
			for range 5 {
				c.wait(time.Second)
				c.restarts(false)
			}
			c.wants("after reboots")
			first := c.now.Add(each)
			for crash := 1; crash <= 8; crash++ {
				if c.wait(each); crash > 3 {
					c.wants(fmt.Sprint("before crash ", crash), "task_crashing/app")
				}
				if crash%4 == 0 {
					c.fails()
					c.wait(10 * time.Second) // the node sits out after a failure
					c.wants("between two attempts", "task_crashing/app")
					c.accept()
					c.wants("in the next attempt", "task_crashing/app")
					c.runs("")
				} else if c.restarts(true); crash < 3 {
					c.wants(fmt.Sprint("after crash ", crash))
				}
			}
			c.accept()
			c.runs("")
			a := c.wants("after all crashes and a move", "task_crashing/app")
			if c.says(a, "app.0 ends again and again", "orch logs app"); !a.Since.Equal(first) {
				t.Errorf("it began at %s, want %s", a.Since, first)
			}
			c.wait(min(2*c.now.Sub(first), record.SteadyAfter))
			c.wants("when it has run for long")
			c.restarts(false)
			c.wants("after another reboot")
		})
	}
}

func TestAlertOfFailedRuns(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 * * * *" })
	c.wait(30 * time.Minute)
	c.wants("before the first run")
	run := func() {
		c.beginRun(false)
		c.accept()
		c.runs("")
	}
	run()
	c.fails()
	c.wait(time.Minute)
	c.says(c.wants("after a failure", "run_failed/app"), "that began at 2026-01-01T01:00:00Z has failed", "orch logs app")
	run()
	c.wants("during the next run", "run_failed/app")
	c.dismiss()
	c.wants("after the dismissal")
	c.fails()
	c.wants("after the next failure", "run_failed/app")
	run()
	c.tell(action.Report{State: api.Complete})
	c.wants("after a good run")
	run()
	c.wants("during the run after that")
}

func TestAlertOfMissedRuns(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(j *api.Job) { j.Type, j.Schedule = api.BatchJob, "0 * * * *" })
	c.wait(65 * time.Minute)
	c.says(c.wants("when no node begins it", "run_missed/app"), "due at 2026-01-01T01:00:00Z has not begun", "orch inspect app")
	c.beginRun(false)
	c.beginRun(false)
	c.says(c.wants("when no node has taken it", "run_missed/app"), "no node took the run", "orch explain app")
	c.accept()
	c.runs("")
	c.beginRun(true)
	c.says(c.wants("when the run hangs", "run_missed/app"), "03:00:00Z was skipped", "orch ps --all --no-trunc app")
	c.dismiss()
	c.wants("after the dismissal")
	c.beginRun(true)
	c.wants("after the next one is skipped", "run_missed/app")
	c.tell(action.Report{State: api.Complete})
	c.beginRun(false)
	c.wants("when one takes place")
}

// TestDismissalGoesWithItsJob also has the dismissals of two events meet, as after a partition.
func TestDismissalGoesWithItsJob(t *testing.T) {
	c, other := newWatched(t, 0), newWatched(t, 0)
	goBack := func(c *watched) {
		c.wait(time.Second)
		spec := c.Job("db").Spec
		spec.Command = []string{"new"}
		c.write(change.Replace(spec.Spec(), api.WriteOptions{}))
		c.wants("during the update")
		c.write(change.Of(action.RollBack{Job: "db", ETag: c.Job("db").ETag, Why: secretOutput}))
		c.says(c.wants("after it has failed", "rolled_back/db"), "went back", "orch history db -o wide")
	}
	goBack(other)
	earlier := other.dismiss()
	goBack(c)
	goBack(c)
	c.take(earlier...)
	c.wants("after the dismissal of the earlier one", "rolled_back/db")
	later := c.dismiss()
	other.take(later...)
	if r, _ := other.table.Get(later[0].Key); r.Stamp != later[0].Stamp {
		t.Errorf("the dismissal %s has won, want that of the later event", r.Value)
	}
	c.pass(time.Minute)
	c.wants("after its own dismissal")

	c.write(change.Remove("db", api.WriteOptions{}))
	c.pass(time.Minute)
	if r, _ := c.table.Get(later[0].Key); !r.Removed {
		t.Errorf("the job is removed, and the table has %s", r.Key)
	}
}

func TestAlertsOfCopies(t *testing.T) {
	c := newWatched(t, 2)
	c.wants("before the first copy")
	c.failed["n3"] = "its disk is full"
	c.pass(5 * time.Minute)
	const list = "orch volume ls --no-trunc -f job=db"
	c.says(c.wants("when one cannot be made", "copy_missing/data"), "on n3 yet: its disk is full", list)
	delete(c.failed, "n3")
	c.pass(time.Hour)
	c.wants("when all are current")
	c.failed["n2"] = "its disk is full"
	c.pass(5 * time.Minute)
	c.says(c.wants("when one is not updated", "copy_old/data"), "only an old copy of its data on n2", list)
	delete(c.failed, "n2")
	c.pass(2 * time.Minute)
	c.wants("when it is again")

	finds := func(r alerts.Replica) {
		c.reports = map[api.NodeID][]alerts.Condition{
			nodeID("n2"): alerts.ReplicaConditions(c.World(c.now), map[string]alerts.Replica{"data": r}),
		}
	}
	finds(alerts.Replica{SnapshotTime: c.now, Unchanged: 2 * time.Minute})
	c.wants("when it has missed one update")
	finds(alerts.Replica{SnapshotTime: c.now, Unchanged: time.Hour})
	c.says(c.wants("when the primary has stopped in silence", "copy_old/data"), "on n2 has not been updated since", list)
	finds(alerts.Replica{Unchanged: time.Hour})
	c.says(c.wants("when the copy was deleted", "copy_missing/data"), "on n2 is not whole", list)
	finds(alerts.Replica{SnapshotTime: c.now, Damaged: true})
	c.says(c.wants("when it is damaged", "copy_damaged/data/"+nodeID("n2").Short()), "checksums", "orch volume verify data")

	c.reports = nil
	c.away("n2")
	c.away("n4")
	c.pass(15 * time.Minute)
	c.says(c.wants("when too few nodes are left", "copy_missing/data"), "has 1 of the 2 copies", list)
	c.reports = map[api.NodeID][]alerts.Condition{nodeID("n3"): {{Kind: api.AlertCopyOld, Subject: "data", Detail: "yesterday"}}}
	c.wants("when the last one is old too", "copy_missing/data", "copy_old/data")
	c.reports = nil
	c.write(change.Stop("db", api.WriteOptions{}))
	c.wait(2 * time.Minute)
	c.wants("when the job is stopped", "copy_missing/data")
	c.reports = map[api.NodeID][]alerts.Condition{nodeID("n1"): {{Kind: api.AlertCopyMissing, Subject: "data"}}}
	c.says(c.wants("when the volume is gone", "copy_missing/data"), "its copies have the only data", list)
}

func TestAlertOfFoundData(t *testing.T) {
	c := newWatched(t, 0)
	finds := func(node string, incarnation int64, replica bool) {
		c.reports = map[api.NodeID][]alerts.Condition{nodeID(node): {alerts.DataFound("data", incarnation, replica, time.Unix(1e9, 0))}}
	}
	id := func(node string) string { return "data_found/data/" + nodeID(node).Short() }
	finds("n1", 7, false)
	c.wants("when the report is of the node whose volume tasks use")
	finds("n2", 7, false)
	c.says(c.wants("when another node has data", id("n2")), "(as of 2001-09-09T01:46:40Z), while tasks use the one on n1",
		"orch status --dismiss data")
	c.dismiss()
	c.pass(time.Minute)
	c.wants("when that is dismissed")
	finds("n2", 8, false)
	c.wants("when it has another volume of that name", id("n2"))
	finds("n3", 7, true)
	c.says(c.wants("when a third node has a copy", id("n3")), "n3 has a copy of a volume data", "orch status --dismiss data")
}

func TestAlertOfDataInTheWayOfAReplica(t *testing.T) {
	c := newWatched(t, 2)
	c.pass(time.Minute)
	c.reports = map[api.NodeID][]alerts.Condition{nodeID("n2"): {alerts.DataFound("data", 7, true, time.Time{})}}
	c.wants("when a node has found the replica that the table lists")
	c.reports = map[api.NodeID][]alerts.Condition{nodeID("n2"): {alerts.DataFound("data", 7, false, time.Time{})}}
	c.says(c.wants("when it has data there", "data_found/data/"+nodeID("n2").Short()), "db.0 n2 --without-data", "orch status --dismiss data")
}

func TestAlertOfAnUpdateWithoutRoom(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(*api.Job) {})
	c.accept()
	c.runs("")
	c.wait(time.Hour)
	c.wants("before the update")
	spec := c.Job("app").Spec
	spec.Resources.Memory = 1 << 40
	c.write(change.Replace(spec, api.WriteOptions{}))
	c.wait(9 * time.Minute)
	c.wants("while a node may fetch its image")
	c.wait(2 * time.Minute)
	c.says(c.wants("later", "update_stuck/app"), "app.0 still runs an earlier version", "orch explain app")
	spec.Update.Paused = true
	c.write(change.Replace(spec, api.WriteOptions{}))
	c.wait(time.Hour)
	c.wants("when a user has paused it")
}

func TestAlertOutlastsARestartOfItsNode(t *testing.T) {
	c := newWatched(t, 0)
	c.add(func(*api.Job) {})
	c.accept()
	c.runs(runtime.Unhealthy)
	w := c.World(c.now)
	w.Nodes[w.Self].Alive, w.Nodes[w.Self].AbsentSince, w.Nodes[w.Self].UnknownUntil = false, c.now, c.now.Add(time.Minute)
	if all := alerts.List(alerts.Input{World: w}); !slices.ContainsFunc(all, func(a api.Alert) bool { return a.ID == "task_unhealthy/app" }) {
		t.Errorf("the alerts are %+v, want that app is unhealthy", all)
	}
}

func TestNoAllClearBeforeACheckHasPassed(t *testing.T) {
	c := newWatched(t, 0)
	added, err := c.Editor().AddReceiver(record.Receiver{Name: "json", Format: api.ReceiverJSON, URL: []byte("x")}, c.now)
	testkit.Must(t, err)
	c.take(*added)
	c.add(func(*api.Job) {})
	c.accept()
	s := notify.NewSender(notify.DefaultTimes(1), core.NewWriter(nodeID("n1"), "b1"))
	says := func(health runtime.Health) (over []bool) {
		c.runs(health)
		for range 30 {
			c.wait(10 * time.Second)
			w := c.World(c.now)
			s.Look(w, slices.DeleteFunc(alerts.List(alerts.Input{World: w}), func(a api.Alert) bool { return a.Job != "app" }))
			for _, send := range s.Step(w, true) {
				over = append(over, send.Items[0].Over)
				s.Done(w, send, notify.Result{Node: "n1"})
			}
		}
		return over
	}
	got := [][]bool{says(runtime.Unhealthy), says(runtime.HealthStarting), says(runtime.Healthy)}
	if want := "[[false] [] [true]]"; fmt.Sprint(got) != want {
		t.Errorf("the messages while it is unhealthy, starting and healthy are all-clears: %v, want %s", got, want)
	}
}

func TestAlertOfAFailingReceiver(t *testing.T) {
	c := newWatched(t, 0)
	added, err := c.Editor().AddReceiver(record.Receiver{Name: "ntfy", Format: api.ReceiverJSON, Host: "ntfy.test", URL: []byte("x")}, c.now)
	testkit.Must(t, err)
	d := record.Delivery{FailingSince: c.now, Error: "refused", Key: record.DeliveryKey{Receiver: "ntfy", Writer: core.NewWriter(nodeID("n2"), "b1")}}
	d.Stamp = d.Key.Writer.First(added.Stamp.Major)
	failing, err := d.Record(c.now)
	testkit.Must(t, err)
	c.take(*added, failing)
	down := func() bool {
		return slices.ContainsFunc(alerts.List(alerts.Input{World: c.World(c.now)}), func(a api.Alert) bool { return a.ID == "receiver_down/ntfy" })
	}
	if c.wait(4 * time.Minute); down() {
		t.Error("there is an alert while its service may restart")
	}
	if c.wait(2 * time.Minute); !down() {
		t.Error("there is no alert after six minutes")
	}
	off, err := c.Editor().EditReceiver("ntfy", func(r *record.Receiver) { r.Off = true }, c.now)
	testkit.Must(t, err)
	if c.take(*off); down() {
		t.Error("there is an alert although the receiver is off")
	}
}

func TestAlertOfDataOnASilentEngine(t *testing.T) {
	c := newWatched(t, 0)
	for silent, want := range map[time.Duration]bool{10 * time.Second: false, 2 * time.Minute: true} {
		w := c.World(c.now)
		w.Nodes[w.Self].LostDrivers = map[string]time.Time{"fake": c.now.Add(-silent)}
		all := alerts.List(alerts.Input{World: w})
		if got := slices.ContainsFunc(all, func(a api.Alert) bool { return a.ID == "task_unserved/db" }); got != want {
			t.Errorf("after %s, the alerts are %+v; want one about db: %t", silent, all, want)
		}
	}
}

// TestFailoverIsAnnounced looks from the node of a replica at a task whose primary has just died.
func TestFailoverIsAnnounced(t *testing.T) {
	primary := newWatched(t, 2)
	primary.pass(time.Minute)
	c := &watched{copying: &copying{t: t, now: primary.now, others: slices.Clone(primary.others)}}
	c.Core, c.table, _ = coreOf(t, nodeID("n2"), c.now, &c.others)
	c.write(change.Stop("web", api.WriteOptions{}))
	for _, v := range primary.World(c.now).Volumes("data") {
		agreed := *v
		if v.Quorum != nil { // as if the voters had answered
			agreed.Quorum = &record.Quorum{Voters: slices.Sorted(maps.Keys(nodeNames)), LeaseTime: v.Quorum.LeaseTime}
		}
		r, _ := agreed.Record(c.now)
		c.take(r)
	}
	k := primary.Job("db").Slot(0)
	for _, key := range []string{record.JobKey("db"), k.Record()} {
		r, _ := primary.table.Get(key)
		c.take(r)
	}
	for id := range nodeNames {
		r, _ := primary.table.Get("m/" + string(id))
		c.take(r)
	}
	c.pass(5 * time.Minute)
	c.away("n1")
	c.pass(30 * time.Second)
	const coming = "after 2m0s, the node with the newest copy starts it"
	c.says(c.wants("while the node may come back", "task_unserved/db"), coming, "orch ps --all --no-trunc db")
	c.says(alerts.List(alerts.Input{World: c.World(c.now)})[0], "has 1 task (db), which will fail over to a copy", "orch ps -f node=n1")
	if got := status.Task(c.World(c.now), c.Job("db"), k); !strings.Contains(got.Reason, coming) || !strings.Contains(got.Unknown, coming) {
		t.Errorf("the task says %q and %q, want %q in both", got.Reason, got.Unknown, coming)
	}
}

// BenchmarkAlertsOfJobs lists the alerts of 5,000 jobs, half of which find no room and a tenth of which have volumes with copies.
func BenchmarkAlertsOfJobs(b *testing.B) {
	c := newWatched(&testing.T{}, 0)
	running := c.Slot(c.Job("db").Slot(0))
	for i := range 5000 {
		j := *c.Job("db")
		j.Spec.Name, j.Spec.Volumes, j.Spec.Resources.Memory = fmt.Sprint("job", i), nil, 1<<40
		if i%10 == 0 {
			j.Spec.Volumes, j.Spec.Copies = []api.Volume{{Type: "volume", Source: j.Spec.Name, Target: "/data"}}, 1
			v := *c.World(c.now).PrimaryOf("data")
			v.Key.Name = j.Spec.Name
			r, _ := v.Record(c.now)
			c.take(r)
		}
		r, _ := j.Record(c.now)
		if c.take(r); i%2 == 0 {
			a := *running
			a.Key = j.Slot(0)
			r, _ = a.Record(c.now)
			c.take(r)
		}
	}
	in := alerts.Input{World: c.World(c.now.Add(time.Hour))}
	for b.Loop() {
		in.Before = alerts.List(in)
	}
	b.ReportMetric(float64(len(in.Before)), "alerts")
}
