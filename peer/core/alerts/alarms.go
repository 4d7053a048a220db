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

// An Alarm is a problem detected on a node. It is presented in three ways: as an alert, as an API alarm, and as an event. API alarms and
// events appear immediately, and API alarms are available even while the node is not ready. The alert may be delayed until the problem has
// persisted.
type Alarm struct {
	Cause   Cause
	Node    api.NodeID
	Subject string // the driver or the service, if the cause has one
	Since   time.Time

	Detail string // the sentence of its [api.Alarm], or "" if it has none
	Event  string // the message of its event, or "" if it has none
	fact   Fact   // the fact that is reported to other nodes, or nil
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
	CauseRemoved
	CauseService
	CauseSnap
	CauseTableFull
	CauseTableLost
	CauseUnreadable
	CauseVersions
	causes // the number of causes
)

// Names holds the public names of a cause as an alert, an API alarm and an event.
type Names struct {
	Alert api.AlertKind
	Code  string        // the code of the [api.Alarm], if any
	Event api.EventType // the type of the event that is emitted when the alarm is raised, if any

	closing string // the event message when the alarm clears; SUBJECT is replaced by the alarm's subject
}

var namesByCause = [causes]Names{
	CauseClock: {api.AlertClockOff, "clock_off", api.EventAlarmClock, "the clock is in sync with the other nodes again"},
	CauseClone: {api.AlertNodeTwin, api.AlarmClone, api.EventAlarmClone,
		"no other agent is using the node's identity anymore"},
	CauseDisk:        {api.AlertDiskLow, api.AlarmDiskFull, api.EventAlarmDiskFull, "the disk has free space again, or the node is gone"},
	CauseDriver:      {api.AlertEngineDown, "driver", api.EventAlarmDriver, "driver SUBJECT is available again, or the node is gone"},
	CauseIsolated:    {api.AlertNodeAway, "isolated", "", ""},
	CauseNotReady:    {api.AlertNodeNotReady, "not_ready", "", ""},
	CauseOtherSecret: {api.AlertOtherSecret, "other_secret", "", ""},
	CauseQuarantine:  {api.AlertJobsSetAside, "set_aside", api.EventAlarmSetAside, ""},
	CauseRemoved:     {api.AlertNodeNotReady, api.AlarmRemoved, "", ""},
	CauseService: {api.AlertConnectionsRefused, "", api.EventAlarmService,
		"service SUBJECT has had no refused connections for " + refusalLasts.String()},
	CauseSnap: {api.AlertDockerSnap, api.AlarmSnap, api.EventAlarmDriver,
		"Docker is no longer installed from snap, or the node is gone"},
	CauseTableFull:  {api.AlertTableFull, "table_full", api.EventAlarmTable, "the cluster state is no longer full"},
	CauseTableLost:  {api.AlertTableLost, api.AlarmTableLost, api.EventAlarmTableLost, "the cluster state is no longer marked as lost"},
	CauseUnreadable: {api.AlertJobsUnreadable, "unreadable", "", ""},
	CauseVersions:   {api.AlertVersionConflict, "versions", "", ""},
}

// Names returns the public names of the cause.
func (c Cause) Names() Names { return namesByCause[c] }

// Key identifies the alarm among the alarms that emit events. It is stable for as long as the alarm lasts.
func (a Alarm) Key() string { return fmt.Sprintf("%02d/%s/%s", a.Cause, a.Node, a.Subject) }

// ClearedMessage returns the message of the event that is emitted when the alarm clears.
func (a Alarm) ClearedMessage() string {
	return strings.Replace(a.Cause.Names().closing, "SUBJECT", a.Subject, 1)
}

// Alarms returns all alarms known to this node. The alarms that only this node can detect come first, followed by the alarms that every
// node can see, ordered by node id.
func Alarms(w *world.World, l LocalObservations) []Alarm {
	var seen []Alarm
	for _, n := range w.Nodes {
		seen = append(seen, NodeAlarms(w, n)...)
	}
	slices.SortStableFunc(seen, func(a, b Alarm) int { return cmp.Compare(a.Node, b.Node) })
	return append(l.alarms(w), seen...)
}

// ForAPI converts alarms to their API representation. Alarms without a Detail are omitted.
func ForAPI(alarms []Alarm) (out []api.Alarm) {
	for _, a := range alarms {
		if a.Detail != "" {
			out = append(out, api.Alarm{Code: a.Cause.Names().Code, Detail: a.Detail})
		}
	}
	return out
}
