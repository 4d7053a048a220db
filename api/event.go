package api

import (
	"slices"
	"strings"
	"time"
)

// EventType identifies the kind of an event, such as "task.running". The part before the dot is the event's family.
type EventType string

// Job and task events.
const (
	EventJobCreated  EventType = "job.created"
	EventJobUpdated  EventType = "job.updated" // the job was changed, scaled, restarted or started again; see the message
	EventJobScaled   EventType = "job.scaled"  // autoscaling changed the number of tasks
	EventJobStopped  EventType = "job.stopped"
	EventJobRemoved  EventType = "job.removed"
	EventJobConflict EventType = "job.conflict" // two writes were concurrent, and one of them was discarded

	EventTaskPending    EventType = "task.pending"    // the task has been waiting for a node for some time
	EventTaskPlaced     EventType = "task.placed"     // a node has accepted the task
	EventTaskPulling    EventType = "task.pulling"    // the node is pulling the image
	EventTaskCopying    EventType = "task.copying"    // the running task's volumes are being copied to another node
	EventTaskRunning    EventType = "task.running"    // the task is running; also sent when the node of a lost task returns
	EventTaskHealthy    EventType = "task.healthy"    // the task's health checks pass
	EventTaskUnhealthy  EventType = "task.unhealthy"  // the task's health checks fail; it is restarted if it was healthy before
	EventTaskExited     EventType = "task.exited"     // the task exited on its own, and its node will restart it
	EventTaskFailed     EventType = "task.failed"     // the task failed and has no restarts left on its node
	EventTaskStopped    EventType = "task.stopped"    // orch stopped the task
	EventTaskSuperseded EventType = "task.superseded" // a newer attempt exists; this attempt stops once the newer one is running
	EventTaskLost       EventType = "task.lost"       // the task's node is down
	EventTaskComplete   EventType = "task.complete"   // a batch task has succeeded
)

// Node events, and alarm events, which need an operator's attention.
const (
	EventNodeJoined     EventType = "node.joined"
	EventNodeReady      EventType = "node.ready"
	EventNodeDraining   EventType = "node.draining"
	EventNodeDrained    EventType = "node.drained"
	EventNodeRestarting EventType = "node.restarting"
	EventNodeSilent     EventType = "node.silent" // the host has not responded for a second; the node then fails or recovers
	EventNodeFailed     EventType = "node.failed"
	EventNodeLeft       EventType = "node.left"
	EventNodeIsolated   EventType = "node.isolated" // the reporting node cannot reach any other node
	EventNodeChanged    EventType = "node.changed"  // a user drained, cordoned or reactivated the node, or changed its labels

	EventAlarmDriver    EventType = "alarm.driver"     // one of a node's drivers has become unavailable
	EventAlarmClock     EventType = "alarm.clock_off"  // this node's clock is too far out of sync with the other nodes
	EventAlarmSetAside  EventType = "alarm.set_aside"  // after a long outage, a node set aside jobs that are unknown to the other nodes
	EventAlarmTable     EventType = "alarm.table_full" // a node did not store a record because the cluster state is full
	EventAlarmService   EventType = "alarm.service"    // a node cannot forward connections to a service
	EventAlarmClone     EventType = "alarm.clone"      // two hosts have the same node key or container engine ID
	EventAlarmTableLost EventType = "alarm.table_lost" // a node's cluster state was corrupted or lost
	EventAlarmDiskFull  EventType = "alarm.disk_full"  // a node's disk is full, so the node accepts no new tasks
	EventAlarmCleared   EventType = "alarm.cleared"    // an earlier alarm was resolved
)

// Volume, secret, token, receiver and floating address events.
const (
	EventVolumeMoved    EventType = "volume.moved" // a volume is moving, tasks switch to another node's copy, or they stop waiting for it
	EventVolumeRemoved  EventType = "volume.removed"
	EventVolumeReplaced EventType = "volume.replaced"  // an import or a restore has replaced the data
	EventVolumePurged   EventType = "volume.purged"    // deleted data could not be kept, or was purged ahead of schedule
	EventVolumeSetAside EventType = "volume.set_aside" // data that would have been overwritten was saved under another name
	EventVolumeHistory  EventType = "volume.history"   // older snapshots are deleted ahead of schedule
	EventVolumeDamaged  EventType = "volume.damaged"   // a copy is missing or does not match its checksums
	EventSecretSet      EventType = "secret.set"       // also sent for registry logins, which are stored as secrets
	EventSecretRemoved  EventType = "secret.removed"
	EventTokenCreated   EventType = "token.created"
	EventTokenRemoved   EventType = "token.removed"

	EventReceiverSet     EventType = "receiver.set" // a notification receiver was added, enabled or disabled
	EventReceiverRemoved EventType = "receiver.removed"

	EventAddressAdded   EventType = "address.added" // a floating address was added
	EventAddressRemoved EventType = "address.removed"
)

// Events about the stream itself. Nodes do not store them.
const (
	// EventReset indicates that the stream has missed events, so the client's state may be out of date. The client should list the jobs,
	// tasks or nodes again. The stream is complete from this event on.
	EventReset EventType = "reset"
	// EventMark is a heartbeat that is sent while the stream is idle. Its ID is the position after the last event.
	EventMark EventType = "mark"
)

// EventTypes returns all event types that nodes store, grouped by family.
func EventTypes() []EventType {
	return []EventType{
		EventJobCreated, EventJobUpdated, EventJobStopped, EventJobRemoved, EventJobConflict, EventJobScaled,
		EventTaskPending, EventTaskPlaced, EventTaskPulling, EventTaskCopying, EventTaskRunning, EventTaskHealthy, EventTaskUnhealthy,
		EventTaskExited, EventTaskFailed, EventTaskStopped, EventTaskSuperseded, EventTaskLost, EventTaskComplete,
		EventNodeJoined, EventNodeReady, EventNodeDraining, EventNodeDrained, EventNodeRestarting, EventNodeFailed, EventNodeLeft,
		EventNodeIsolated, EventNodeChanged, EventNodeSilent,
		EventVolumeMoved, EventVolumeRemoved, EventVolumePurged, EventVolumeSetAside, EventVolumeHistory, EventVolumeDamaged,
		EventVolumeReplaced, EventSecretSet,
		EventSecretRemoved, EventTokenCreated, EventTokenRemoved, EventReceiverSet, EventReceiverRemoved,
		EventAddressAdded, EventAddressRemoved,
		EventAlarmDriver, EventAlarmClock, EventAlarmSetAside, EventAlarmTable, EventAlarmService, EventAlarmClone, EventAlarmTableLost,
		EventAlarmDiskFull, EventAlarmCleared,
	}
}

// Event is a cluster event as observed by one node. Each node derives events from the changes that it sees, and assigns its own IDs.
type Event struct {
	// ID is the position after this event, from which a client can resume at any node. Another node repeats recent events, which have the
	// same UID, or sends a reset if events may be missing. The ID begins with "BOOT.NUMBER": BOOT identifies the run of the reporting agent,
	// and NUMBER increases by one with each event. A dot and opaque text may follow.
	ID         string    `json:"id"`
	Type       EventType `json:"type"`
	Time       time.Time `json:"time"`    // when the event occurred, by the clock of the node where it occurred
	Seen       time.Time `json:"seen"`    // when the reporting node observed the event
	MonoNS     int64     `json:"mono_ns"` // Seen as nanoseconds since the reporting node started; unaffected by clock changes
	UID        string    `json:"uid"`     // an identifier for the event that is the same on all nodes
	Message    string    `json:"message"` // a human-readable, one-line description
	Job        string    `json:"job,omitempty"`
	Life       int64     `json:"life,omitempty"`       // distinguishes the job from earlier and later jobs with the same name
	Generation uint64    `json:"generation,omitempty"` // the job's version number
	Task       string    `json:"task,omitempty"`       // the task name, such as "web.3"
	Epoch      uint64    `json:"epoch,omitempty"`      // the attempt number; the attempt ID is Task@Epoch
	Node       NodeID    `json:"node,omitempty"`
	NodeName   string    `json:"node_name,omitempty"`
	ExitCode   *int      `json:"exit_code,omitempty"` // the exit code of the task's program, as in Task
	Token      string    `json:"token,omitempty"`     // the name of the API token used to make the change, if it has a name
	Driver     string    `json:"driver,omitempty"`    // the driver that has become unavailable, or available again
}

// Attempt returns the ID of the event's attempt, such as "web.3@2", or the task name if the task has never been placed.
func (e Event) Attempt() string {
	id, err := ParseTaskID(e.Task)
	if err != nil {
		return e.Task
	}
	id.Epoch = e.Epoch
	return id.String()
}

// EventFilter selects events. A field with the zero value matches all events.
type EventFilter struct {
	Since  time.Time   // only events that happened at this time or later
	After  string      // only events after this event ID; if it is from another node, recent events are repeated
	Types  []EventType // types ("task.running") and families ("task")
	Job    string
	Task   string // a task such as "web.3", or an attempt such as "web.3@2"
	Node   string // ID, short ID or name
	Follow bool   // keep streaming new events, up to Until if it is set
	// Until, if not zero, selects only events that occurred up to this time. Setting it also excludes events that occurred before Since but
	// that the node observed later.
	Until time.Time
	// Limit is the maximum number of events to return, or 0 for no limit. The next page starts after the last event returned.
	Limit int
}

// HasType reports whether f selects events of type t.
func (f EventFilter) HasType(t EventType) bool {
	family, _, _ := strings.Cut(string(t), ".")
	return len(f.Types) == 0 || slices.Contains(f.Types, t) || slices.Contains(f.Types, EventType(family))
}

// KnownEventType reports whether t is an event type that nodes store, or a family of such types.
func KnownEventType(t EventType) bool {
	return slices.ContainsFunc(EventTypes(), func(known EventType) bool { return EventFilter{Types: []EventType{t}}.HasType(known) })
}

// Goal is a job state that a client can wait for.
type Goal string

// Values of [Goal].
const (
	GoalRunning  Goal = "running"  // all tasks are running or complete
	GoalComplete Goal = "complete" // all tasks of a batch job have succeeded
	GoalGone     Goal = "gone"     // the job does not exist, and none of its tasks remain
)

// Goals returns all goals.
func Goals() []Goal { return []Goal{GoalRunning, GoalComplete, GoalGone} }
