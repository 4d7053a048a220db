package alerts_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// pinned has each kind of condition as it travels between nodes. Other releases read these lines, so none may change.
const pinned = `{"kind":"address_conflict","subject":"192.0.2.50","detail":"02:00:00:00:00:01"}
{"kind":"address_unheld","subject":"192.0.2.50"}
{"kind":"agent_crashed","subject":"1767268740000","detail":"/trace","age":60}
{"kind":"agent_crashed","subject":"1767268799000","detail":"/trace","cause":"stuck","age":1}
{"kind":"autoscale_stuck","subject":"web","detail":"maximum"}
{"kind":"clock_off","detail":"1h2m"}
{"kind":"connections_refused","subject":"web"}
{"kind":"copy_blocked","subject":"a","detail":"shell"}
{"kind":"copy_damaged","subject":"a"}
{"kind":"copy_missing","subject":"a"}
{"kind":"copy_old","subject":"a","detail":"2026-01-01T12:00:00Z"}
{"kind":"copy_old","subject":"b"}
{"kind":"data_found","subject":"a","detail":"7 true 1767268800"}
{"kind":"data_found","subject":"b","detail":"8 false 0"}
{"kind":"data_left","subject":"a","detail":"db 7 1 1767268800000 \"/my data\""}
{"kind":"delete_failed","subject":"a","detail":"busy"}
{"kind":"disk_low","subject":"data","detail":"992/102400/b"}
{"kind":"domain_failing","subject":"web"}
{"kind":"finishing","subject":"web 7 1 2 true"}
{"kind":"image_missing","subject":"db:1"}
{"kind":"image_not_copied","subject":"web","detail":"id"}
{"kind":"jobs_set_aside","detail":"a, b, c and 1 more"}
{"kind":"jobs_unreadable","detail":"a, b"}
{"kind":"memory_low","detail":"1/20 a (9B), b (8B)"}
{"kind":"no_memory_limit","detail":"a, b"}
{"kind":"no_task_network","detail":"a, b"}
{"kind":"node_away"}
{"kind":"node_cut_off","subject":"id","detail":"boot"}
{"kind":"not_isolated","detail":"a, b"}
{"kind":"only_relay","subject":"dialable a2zzzzzz v1zzzzzz"}
{"kind":"only_relay","subject":"relayed b1zzzzzz"}
{"kind":"only_relay","subject":"relays v1zzzzzz"}
{"kind":"other_secret"}
{"kind":"over_capacity","detail":"3GiB/1GiB"}
{"kind":"path_mtu","subject":"id"}
{"kind":"port_closed","subject":"web/80","detail":"taken"}
{"kind":"reload_failed"}
{"kind":"table_full"}
{"kind":"task_twice","subject":"web/2"}
{"kind":"task_unhealthy","subject":"web.0@2"}
{"kind":"version_conflict","subject":"id","detail":"too old"}
{"kind":"versions_vary","age":172800}
`

func TestConditionsOnTheWire(t *testing.T) {
	found := slices.Concat(
		alerts.Crashed(alerts.Crash{At: noon.Add(-time.Minute), Trace: "/trace"}, noon),
		alerts.Crashed(alerts.Crash{At: noon.Add(-time.Second), Trace: "/trace", Stuck: true}, noon),
		alerts.DiskLow(alerts.DataDisk, world.Disk{Free: 1000 << 20, Size: 100 << 30}, nil),
		alerts.RouteConditions(newHomes("v1", "a1", "a2", "b1").input().World),
		alerts.VersionsVary(noon.Add(-48*time.Hour), noon),
		[]alerts.Condition{
			dataFound("a", 7, true, noon),
			dataFound("b", 8, false, time.Time{}),
			alerts.JobsSetAside([]string{"d", "c", "b", "a"}),
			{Fact: alerts.NarrowPath{To: "id"}},
			{Fact: alerts.ClosedPort{Job: "web", Port: 80, Why: "taken"}},
			{Fact: alerts.WrongClock{Off: time.Hour + 110*time.Second}},
			{Fact: alerts.DamagedCopy{Volume: "a"}},
			{Fact: alerts.BlockedCopy{Volume: "a", Container: "shell"}},
			{Fact: alerts.LeftData{Volume: "a", Slot: record.SlotKey{Job: "db", Incarnation: 7, Slot: 1}, Path: "/my data", CreatedAt: noon}},
			{Fact: alerts.FailingRequests{Job: "web"}},
			{Fact: alerts.FailingTask{Attempt: "web.0@2"}},
			{Fact: alerts.StuckScaling{Job: "web", Obstacle: autoscale.AtMaximum}},
			{Fact: alerts.FailedReload{}},
			{Fact: alerts.HasClients{}},
			{Fact: alerts.HeldAddress{Address: "192.0.2.50"}},
			{Fact: alerts.ContestedAddress{Address: "192.0.2.50", MAC: "02:00:00:00:00:01"}},
			{Fact: alerts.SecondInstance{Job: "web", Slot: 2}},
			{Fact: alerts.LostVolume{Volume: "a"}},
			{Fact: alerts.UndeletedData{Volume: "a", Why: "busy"}},
			{Fact: alerts.OldCopy{Volume: "a", Snapshot: noon}},
			{Fact: alerts.OldCopy{Volume: "b"}},
			{Fact: alerts.MissingImage{Image: "db:1"}},
			{Fact: alerts.UncopiedImage{Job: "web", To: "id"}},
			{Fact: alerts.FinishingInstance{Slot: record.SlotKey{Job: "web", Incarnation: 7, Slot: 1}, Epoch: 2, Stopping: true}},
			{Fact: alerts.LowMemory{Free: 1, Size: 20, Users: "a (9B), b (8B)"}},
			{Fact: alerts.UnlimitedMemory{Jobs: "a, b"}},
			{Fact: alerts.UnfilteredJobs{Jobs: "a, b"}},
			{Fact: alerts.BrokenLink{To: "id", Boot: "boot"}},
			{Fact: alerts.OffNetworkJobs{Jobs: "a, b"}},
			{Fact: alerts.OverCapacity{Reserved: "3GiB", Capacity: "1GiB"}},
			{Fact: alerts.FullTable{}},
			{Fact: alerts.RefusedConnections{Service: "web"}},
			{Fact: alerts.UnreadableJobs{Jobs: "a, b"}},
			{Fact: alerts.OtherSecret{}},
			{Fact: alerts.VersionConflict{Node: "id", Why: "too old"}},
		})
	sent := alerts.NewReport("a", 1, alerts.PrepareConditions(nil, found, noon), noon)
	var got strings.Builder
	for _, c := range sent.Conditions {
		testkit.Must(t, json.NewEncoder(&got).Encode(c))
	}
	if got.String() != pinned {
		t.Errorf("got\n%swant\n%s", &got, pinned)
	}
	for _, c := range (alerts.ReceivedConditions{}).With(sent, noon).Conditions(noon) {
		if e, ok := c.Fact.(alerts.Encoded); ok {
			t.Errorf("the kind %s is not decoded", e.Kind)
		}
	}
}

func TestConditionOfALaterReleaseMakesNoAlert(t *testing.T) {
	h := newHomes("a1", "a2")
	sent := alerts.Report{Boot: "a", Seq: 1, Conditions: []alerts.AgedCondition{{Kind: "later"}}}
	h.reports[idOf("a2")] = alerts.ReceivedConditions{}.With(sent, h.now).Conditions(h.now)
	if got := alerts.List(h.input()); len(got) > 0 {
		t.Errorf("got %+v, want no alert", got)
	}
}
