package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Alarm is a problem of a node, as it is detected. Alerts, the alarms of the API and alarm events are views of it.
// The last two show it at once, and the API also while the node is not ready; an alert may wait until it has lasted.
type Alarm struct {
	Cause   Cause
	Node    api.NodeID
	Subject string // the driver or the service, if the cause has one
	Since   time.Time

	Detail string // the sentence of its [api.Alarm], or "" if it has none
	Event  string // the message of its event, or "" if it has none
	fact   Fact   // what the node reports of it, or nil
}

// A Cause is a kind of [Alarm].
type Cause int

// The causes of alarms.
const (
	CauseClock Cause = iota
	CauseClone
	CauseDisk
	CauseDriver
	CauseIsolated
	CauseNotReady
	CauseOtherSecret
	CauseQuarantine
	CauseService
	CauseSnap
	CauseTableFull
	CauseTableLost
	CauseUnreadable
	CauseVersions
	causes // how many there are
)

// Names has the released names of a cause in each view.
type Names struct {
	Alert api.AlertKind
	Code  string        // of the [api.Alarm], if there is one
	Event api.EventType // of the beginning, if that has an event

	closing string // the message of the event at its end, in which SUBJECT stands for that of the alarm
}

var namesByCause = [causes]Names{
	CauseClock:       {api.AlertClockOff, "clock_off", api.EventAlarmClock, "the clock is in sync with the other nodes again"},
	CauseClone:       {api.AlertNodeTwin, api.AlarmClone, api.EventAlarmClone, "the clone is no longer detected"},
	CauseDisk:        {api.AlertDiskLow, api.AlarmDiskFull, api.EventAlarmDiskFull, "the disk has free space again, or the node is gone"},
	CauseDriver:      {api.AlertEngineDown, "driver", api.EventAlarmDriver, "driver SUBJECT is available again, or the node is gone"},
	CauseIsolated:    {api.AlertNodeAway, "isolated", "", ""},
	CauseNotReady:    {api.AlertNodeNotReady, "not_ready", "", ""},
	CauseOtherSecret: {api.AlertOtherSecret, "other_secret", "", ""},
	CauseQuarantine:  {api.AlertJobsSetAside, "set_aside", api.EventAlarmSetAside, ""},
	CauseService: {api.AlertConnectionsRefused, "", api.EventAlarmService,
		"connections to SUBJECT have not been refused for " + refusalLasts.String()},
	CauseSnap: {api.AlertDockerSnap, api.AlarmSnap, api.EventAlarmDriver,
		"Docker is no longer installed from snap, or the node is gone"},
	CauseTableFull:  {api.AlertTableFull, "table_full", api.EventAlarmTable, "the cluster state is no longer full"},
	CauseTableLost:  {api.AlertTableLost, api.AlarmTableLost, api.EventAlarmTableLost, "the cluster state is no longer marked as lost"},
	CauseUnreadable: {api.AlertJobsUnreadable, "unreadable", "", ""},
	CauseVersions:   {api.AlertVersionConflict, "versions", "", ""},
}

// Names returns what each view calls c.
func (c Cause) Names() Names { return namesByCause[c] }

// Key tells a from other alarms with events, and stays the same while it lasts.
func (a Alarm) Key() string { return fmt.Sprintf("%02d/%s/%s", a.Cause, a.Node, a.Subject) }

// Closing returns the message of the event at the end of a.
func (a Alarm) Closing() string {
	return strings.Replace(a.Cause.Names().closing, "SUBJECT", a.Subject, 1)
}

// Alarms returns all alarms that this node knows: first those that only it can see, then those of each node by id.
func Alarms(w *world.World, l Local) []Alarm {
	var seen []Alarm
	for _, n := range w.Nodes {
		seen = append(seen, NodeAlarms(w, n)...)
	}
	slices.SortStableFunc(seen, func(a, b Alarm) int { return cmp.Compare(a.Node, b.Node) })
	return append(l.alarms(w), seen...)
}

// ForAPI returns the alarms as the API shows them.
func ForAPI(alarms []Alarm) (out []api.Alarm) {
	for _, a := range alarms {
		if a.Detail != "" {
			out = append(out, api.Alarm{Code: a.Cause.Names().Code, Detail: a.Detail})
		}
	}
	return out
}
