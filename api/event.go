package api

import (
	"slices"
	"strings"
	"time"
)

// EventType says what happened, such as "task.running". The word before the dot is its family.
type EventType string

// The types of events about jobs and tasks.
const (
	EventJobCreated  EventType = "job.created"
	EventJobUpdated  EventType = "job.updated" // changed, scaled, restarted or started again; the message says which
	EventJobStopped  EventType = "job.stopped"
	EventJobRemoved  EventType = "job.removed"
	EventJobConflict EventType = "job.conflict" // two writes were made at the same time, and one of them has no effect

	EventTaskPending    EventType = "task.pending"    // no node has had the task for a while
	EventTaskPlaced     EventType = "task.placed"     // a node has accepted the task
	EventTaskPulling    EventType = "task.pulling"    // the node pulls the image
	EventTaskCopying    EventType = "task.copying"    // its volumes are copied to another node, while it runs
	EventTaskRunning    EventType = "task.running"    // also when the node of a lost task is back
	EventTaskHealthy    EventType = "task.healthy"    // its health checks pass
	EventTaskUnhealthy  EventType = "task.unhealthy"  // its health checks fail; its node restarts it if they have passed before
	EventTaskExited     EventType = "task.exited"     // it ended by itself, and its node starts it again
	EventTaskFailed     EventType = "task.failed"     // it failed, also after all restarts on its node
	EventTaskStopped    EventType = "task.stopped"    // orch has stopped it
	EventTaskSuperseded EventType = "task.superseded" // there is a newer attempt; this one ends when the newer one runs
	EventTaskLost       EventType = "task.lost"       // its node is dead
	EventTaskComplete   EventType = "task.complete"   // a batch task has succeeded
)

// The types of events about nodes, and of alarms, which need somebody's attention.
const (
	EventNodeJoined     EventType = "node.joined"
	EventNodeReady      EventType = "node.ready"
	EventNodeDraining   EventType = "node.draining"
	EventNodeDrained    EventType = "node.drained"
	EventNodeRestarting EventType = "node.restarting"
	EventNodeSilent     EventType = "node.silent" // its machine has not responded for a second; it then fails, or responds again
	EventNodeFailed     EventType = "node.failed"
	EventNodeLeft       EventType = "node.left"
	EventNodeIsolated   EventType = "node.isolated" // the node that reports this sees none of the others
	EventNodeChanged    EventType = "node.changed"  // somebody drains or cordons it, has it take tasks again, or changes its labels

	EventAlarmDriver    EventType = "alarm.driver"     // a node can no longer use one of its drivers
	EventAlarmClock     EventType = "alarm.clock_off"  // the clock of this node differs too much from the others'
	EventAlarmSetAside  EventType = "alarm.set_aside"  // a node came back after a long absence, and set aside jobs that no other node knows
	EventAlarmTable     EventType = "alarm.table_full" // the table of a node is full, and a record was not stored
	EventAlarmService   EventType = "alarm.service"    // a node cannot carry connections to a service
	EventAlarmClone     EventType = "alarm.clone"      // a second machine has the key of a node, or the id of its container engine
	EventAlarmTableLost EventType = "alarm.table_lost" // the table of a node was damaged or lost
	EventAlarmDiskFull  EventType = "alarm.disk_full"  // the disk of a node is full, so it takes no new tasks
	EventAlarmCleared   EventType = "alarm.cleared"    // the problem of an earlier alarm is gone
)

// The types of events about what else people change.
const (
	EventVolumeMoved    EventType = "volume.moved" // tasks are to use the copy of another node, or none
	EventVolumeRemoved  EventType = "volume.removed"
	EventVolumeSetAside EventType = "volume.set_aside" // data that would have been replaced are kept under another name
	EventVolumeHistory  EventType = "volume.history"   // earlier moments have gone before their time
	EventVolumeDamaged  EventType = "volume.damaged"   // a copy differs from its checksums, or has gone
	EventSecretSet      EventType = "secret.set"       // also of logins for registries, which are secrets
	EventSecretRemoved  EventType = "secret.removed"
	EventTokenCreated   EventType = "token.created"
	EventTokenRemoved   EventType = "token.removed"

	EventReceiverSet     EventType = "receiver.set" // a receiver of notifications was added, or turned on or off
	EventReceiverRemoved EventType = "receiver.removed"

	EventAddressAdded   EventType = "address.added" // a floating address was added
	EventAddressRemoved EventType = "address.removed"
)

// The types of events about the stream itself. Nodes do not keep them.
const (
	// EventReset says that events are missing from the stream, so what the reader knows may be out
	// of date: list the jobs, tasks or nodes again. After it, the stream is complete.
	EventReset EventType = "reset"
	// EventMark shows that the stream still works while nothing happens. Its ID is that of the
	// last event.
	EventMark EventType = "mark"
)

// EventTypes returns all types of events that nodes keep, by family.
func EventTypes() []EventType {
	return []EventType{
		EventJobCreated, EventJobUpdated, EventJobStopped, EventJobRemoved, EventJobConflict,
		EventTaskPending, EventTaskPlaced, EventTaskPulling, EventTaskCopying, EventTaskRunning, EventTaskHealthy, EventTaskUnhealthy,
		EventTaskExited, EventTaskFailed, EventTaskStopped, EventTaskSuperseded, EventTaskLost, EventTaskComplete,
		EventNodeJoined, EventNodeReady, EventNodeDraining, EventNodeDrained, EventNodeRestarting, EventNodeFailed, EventNodeLeft,
		EventNodeIsolated, EventNodeChanged, EventNodeSilent,
		EventVolumeMoved, EventVolumeRemoved, EventVolumeSetAside, EventVolumeHistory, EventVolumeDamaged, EventSecretSet,
		EventSecretRemoved, EventTokenCreated, EventTokenRemoved, EventReceiverSet, EventReceiverRemoved,
		EventAddressAdded, EventAddressRemoved,
		EventAlarmDriver, EventAlarmClock, EventAlarmSetAside, EventAlarmTable, EventAlarmService, EventAlarmClone, EventAlarmTableLost,
		EventAlarmDiskFull, EventAlarmCleared,
	}
}

// Event is something that happened in the cluster, as one node learnt of it. Every node learns
// of every event, but each has its own IDs for them.
type Event struct {
	// ID is "BOOT.NUMBER": BOOT identifies the run of the agent that reports the event, and NUMBER rises by one with each event.
	ID         string    `json:"id"`
	Type       EventType `json:"type"`
	Time       time.Time `json:"time"`    // when it happened, by the clock of the node where it happened
	Seen       time.Time `json:"seen"`    // when the node that reports it learnt of it
	MonoNS     int64     `json:"mono_ns"` // Seen in nanoseconds since that node started; a change of its clock does not affect it
	UID        string    `json:"uid"`     // the same on all nodes for the same event
	Message    string    `json:"message"` // one line for people
	Job        string    `json:"job,omitempty"`
	Life       int64     `json:"life,omitempty"`       // tells apart jobs that had the same name one after the other
	Generation uint64    `json:"generation,omitempty"` // of the job
	Task       string    `json:"task,omitempty"`       // "web.3"
	Epoch      uint64    `json:"epoch,omitempty"`      // the attempt is Task@Epoch
	Node       NodeID    `json:"node,omitempty"`
	NodeName   string    `json:"node_name,omitempty"`
	ExitCode   *int      `json:"exit_code,omitempty"` // only of a task that ended by itself
	Token      string    `json:"token,omitempty"`     // the name of the token with which somebody made the change, if it has one
}

// Attempt returns the attempt that the event is about, such as "web.3@2", or the task if no
// node has ever had it.
func (e Event) Attempt() string {
	id, err := ParseTaskID(e.Task)
	if err != nil {
		return e.Task
	}
	id.Epoch = e.Epoch
	return id.String()
}

// EventFilter selects events. Zero fields select all.
type EventFilter struct {
	Since  time.Time   // only events that happened at this time or later
	After  string      // only events after the one with this ID, which the same node has reported
	Types  []EventType // types ("task.running") and families ("task")
	Job    string
	Task   string // "web.3", or one attempt "web.3@2"
	Node   string // id, short id or name
	Follow bool   // keep the stream open for new events, until Until
	// Until selects only events that happened until this time, unless it is zero. Then those that happened
	// before Since are left out, even if the node has learnt of them later.
	Until time.Time
	// Limit is how many events to return at most, unless it is 0. The next page begins after the last of them.
	Limit int
}

// HasType reports whether f selects events of type t.
func (f EventFilter) HasType(t EventType) bool {
	family, _, _ := strings.Cut(string(t), ".")
	return len(f.Types) == 0 || slices.Contains(f.Types, t) || slices.Contains(f.Types, EventType(family))
}

// KnownEventType reports whether t is a type of event that nodes keep, or a family.
func KnownEventType(t EventType) bool {
	return slices.ContainsFunc(EventTypes(), func(known EventType) bool { return EventFilter{Types: []EventType{t}}.HasType(known) })
}

// Goal is a state of a job to wait for.
type Goal string

// The goals.
const (
	GoalRunning  Goal = "running"  // all tasks run or are complete
	GoalComplete Goal = "complete" // all tasks of a batch job have succeeded
	GoalGone     Goal = "gone"     // there is no such job, and none of its tasks is left
)

// Goals returns all goals.
func Goals() []Goal { return []Goal{GoalRunning, GoalComplete, GoalGone} }
