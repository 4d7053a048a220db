package alerts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Each cause is brought about alone. It has to be an alarm at once, and an alert after its grace.
func TestEachAlarmHasAnAlert(t *testing.T) {
	type node struct {
		*world.Node
		w      *world.World
		local  alerts.LocalObservations
		report []alerts.Condition
	}
	tests := map[alerts.Cause]struct {
		grace time.Duration
		cause func(*node)
	}{
		alerts.CauseClock:       {0, func(n *node) { n.local.ClockOff = time.Hour }},
		alerts.CauseClone:       {0, func(n *node) { n.w.Clones = []members.Member{{ID: string(n.ID)}} }},
		alerts.CauseDisk:        {0, func(n *node) { n.DiskShortage = world.NoBytes }},
		alerts.CauseDriver:      {0, func(n *node) { n.LostDrivers = map[string]time.Time{"docker": n.w.Now} }},
		alerts.CauseOtherSecret: {time.Minute, func(n *node) { n.local.OtherSecret = true }},
		alerts.CauseSnap:        {0, func(n *node) { n.EngineFromSnap = true }},
		alerts.CauseTableFull:   {0, func(n *node) { n.local.TableFullSince = n.w.Now }},
		alerts.CauseTableLost:   {0, func(n *node) { n.w.Nodes[idOf("a2")].TableLost = true }},
		alerts.CauseVersions:    {0, func(n *node) { n.local.Conflicts = make([]members.VersionConflict, 2) }},
		alerts.CauseIsolated: {0, func(n *node) {
			n.local.View.Isolated = true
			n.w.Nodes[idOf("a2")].Alive = false
		}},
		alerts.CauseNotReady: {5 * time.Minute, func(n *node) {
			n.w.NotReady = reason.New(reason.NotSyncedYet)
			n.State = world.StateStarting
		}},
		alerts.CauseRemoved: {5 * time.Minute, func(n *node) {
			n.w.NotReady = reason.New(reason.WasRemoved)
			n.State = world.StateStarting
		}},
		alerts.CauseQuarantine: {0, func(n *node) {
			n.local.Quarantined = 1
			n.report = append(n.report, alerts.JobsSetAside([]string{"old"}))
		}},
		alerts.CauseService: {5 * time.Minute, func(n *node) {
			n.local.Services = []alerts.Service{{Name: "db", ListenErrors: []string{"taken"}, HasInternalErrors: true}}
		}},
		alerts.CauseUnreadable: {10 * time.Minute, func(n *node) {
			n.w.Index.UnreadableJobs = map[string]index.UnreadableJob{"web": {}}
		}},
	}
	for cause := range alerts.Causes {
		want := cause.Names().Alert
		tt, ok := tests[cause]
		if !ok || want == "" {
			t.Fatalf("cause %d has no alert, or no case in this test", cause)
		}
		in := newHomes("a1", "a2").input()
		w := in.World
		n := &node{Node: w.Nodes[w.Self], w: w}
		tt.cause(n)
		if got := alerts.Alarms(w, n.local); len(got) == 0 || got[0].Cause != cause {
			t.Errorf("%s: the alarms are %+v, want cause %d", want, got, cause)
		}
		in.Reports[w.Self] = alerts.PrepareConditions(nil, append(n.local.Conditions(w), n.report...), w.Now)
		w.Now = w.Now.Add(tt.grace - time.Second)
		if got := alerts.List(in); tt.grace > 0 && len(got) > 0 {
			t.Errorf("%s: got %+v, want no alert before %s", want, got, tt.grace)
		}
		w.Now = w.Now.Add(time.Second)
		got := alerts.List(in)
		if len(got) != 1 || got[0].Kind != want || got[0].Command == "" || strings.Contains(got[0].Message, "%!") {
			t.Errorf("got %+v, want one alert %s with a sentence and a command", got, want)
		}
	}
}

func TestRefusedConnections(t *testing.T) {
	c := nodetest.NewWatched(t, 0)
	c.AddApp(func(*api.Job) {})
	c.AcceptApp()
	c.Reports = map[api.NodeID][]alerts.Condition{}
	pass := func(d, lastRefusal time.Duration) {
		for range d / time.Minute {
			c.Wait(time.Minute)
			w := c.World(c.Now)
			s := alerts.Service{Name: "app", Refusal: nodetest.SecretOutput, RefusedAt: c.Now.Add(-lastRefusal)}
			found := alerts.LocalObservations{Services: []alerts.Service{s}}.Conditions(w)
			c.Reports[w.Self] = alerts.PrepareConditions(c.Reports[w.Self], found, c.Now)
		}
	}
	pass(8*time.Minute, 0)
	c.Wants("while its task starts")
	c.Runs("")
	pass(4*time.Minute, 0)
	c.Wants("at first")
	pass(2*time.Minute, 0)
	c.Says(c.Wants("when it goes on", "connections_refused/app"), "to service app keep being refused", reason.ShowRefusals)
	pass(time.Minute, time.Minute)
	c.Wants("a minute after the last")
	c.Write(change.Stop("app", api.WriteOptions{}))
	pass(8*time.Minute, 0)
	c.Wants("while it is stopped")
}
