package api

import (
	"context"
	"strconv"
	"strings"
	"time"
)

// TaskState says how far an attempt at a task has got.
type TaskState string

// The states of a task. From accepted to running, the task belongs to its node for as long as
// that node is alive. After stopped, failed and complete, the state of an attempt does not
// change any more.
const (
	Pending  TaskState = "pending"  // no node has the task
	Accepted TaskState = "accepted" // a node has accepted the task
	Pulling  TaskState = "pulling"  // the node pulls the image
	Starting TaskState = "starting"
	Running  TaskState = "running"
	Stopping TaskState = "stopping"
	Stopped  TaskState = "stopped"  // orch has stopped it
	Failed   TaskState = "failed"   // it failed, also after all restarts on its node
	Complete TaskState = "complete" // it has ended with exit code 0, and need not run again
	Lost     TaskState = "lost"     // its node is dead, as far as the node that answers knows
)

// Live reports whether the task belongs to its node for as long as that node is alive.
func (s TaskState) Live() bool {
	return s == Accepted || s == Pulling || s == Starting || s == Running
}

// Final reports whether the attempt has ended.
func (s TaskState) Final() bool { return s == Stopped || s == Failed || s == Complete }

// Moving says to which node a task moves.
type Moving struct {
	Node string `json:"node"` // id, short id or name; empty for any node that takes the task
	// WithoutData starts the task with what the node has, or with empty volumes, although another node has a copy of its data.
	WithoutData bool `json:"without_data,omitempty"`
	// DryRun changes nothing: Task.Moves says what would become of the data. Release 0.4.0 and earlier ones refuse the field.
	DryRun bool `json:"dry_run,omitempty"`
}

// NotRestarted begins the Reason of a task that still runs because something that it needs to
// start again, such as its image, could not be fetched.
const NotRestarted = "not restarted: "

// NotYetReplaced begins the Reason of a task that still runs because its node first fetches what the next instance needs, such
// as its image.
const NotYetReplaced = "not replaced yet: "

// CopiesData begins the Reason of a running task whose volumes are being migrated to another node, where the task goes on
// afterwards. The name of that node and the progress follow.
const CopiesData = "copies its data "

// AwaitsNetwork begins the Reason of a sidecar task that waits for the task whose network it joins to run.
const AwaitsNetwork = "waits for the network of "

// ReasonCode tells programs what a sentence about a task says, so that they need not read it. Most sentences have no code, and nodes
// up to release 0.3.0 send none.
type ReasonCode string

// The codes of Task.Reason. Each but ReasonAwaitsNode is about the first part of the reason, before any semicolon.
const (
	ReasonNotRestarted   ReasonCode = "not_restarted"    // see NotRestarted
	ReasonNotYetReplaced ReasonCode = "not_yet_replaced" // see NotYetReplaced
	ReasonCopiesData     ReasonCode = "copies_data"      // see CopiesData
	ReasonAwaitsNetwork  ReasonCode = "awaits_network"   // see AwaitsNetwork
	ReasonAwaitsAnswer   ReasonCode = "awaits_answer"    // the task was awarded to a node, whose answer has not come yet
	ReasonAwaitsRoom     ReasonCode = "awaits_room"      // a node is making room for the task
	ReasonAwaitsNode     ReasonCode = "awaits_node"      // no ready node accepts the task, but another node is starting
	ReasonLacksPort      ReasonCode = "lacks_port"       // the task has replaced an old one, and does not listen where that has served
	ReasonTimeLimit      ReasonCode = "time_limit"       // the task was stopped at the time limit of its job
)

// The codes of Task.Unknown.
const (
	ReasonNodeSilent   ReasonCode = "node_silent"   // the task's node is away, or its agent is starting
	ReasonEngineSilent ReasonCode = "engine_silent" // the container engine of the task's node does not answer
)

// Task is one of the tasks of a job, as far as the node that answers knows.
type Task struct {
	ID           string     `json:"id"`      // "web.3"
	Attempt      string     `json:"attempt"` // the latest attempt, "web.3@2"; the same as id if no node has ever had the task
	Job          string     `json:"job"`
	Life         int64      `json:"life"`  // tells apart jobs that had the same name one after the other
	Index        int        `json:"index"` // from 0
	Epoch        uint64     `json:"epoch"` // rises with each attempt
	TemplateHash string     `json:"template_hash"`
	State        TaskState  `json:"state"`
	Desired      string     `json:"desired"` // the state that it should have: "running", "complete" or "stopped"
	Node         NodeID     `json:"node"`    // empty while pending
	NodeName     string     `json:"node_name"`
	Driver       string     `json:"driver"`
	Image        string     `json:"image"`
	Digest       string     `json:"digest,omitempty"` // which image of that name it runs; empty if its node decides
	Resources    Resources  `json:"resources"`
	Ports        []Port     `json:"ports"`
	ContainerID  string     `json:"container_id"`
	PID          int        `json:"pid"` // 0 if the driver does not tell it
	ExitCode     *int       `json:"exit_code"`
	Restarts     int        `json:"restarts"` // how often its node has restarted this attempt
	Failures     int        `json:"failures"` // how many attempts in a row had failed before this one
	Reason       string     `json:"reason"`   // why it is in this state
	Stays        string     `json:"stays"`    // why it has not been moved or replaced yet, if it should be
	Home         NodeID     `json:"home"`     // the only node that may run it, because its data are there; empty if any node may
	Auction      string     `json:"auction"`  // id of the auction that placed it
	CreatedAt    time.Time  `json:"created_at"`
	StartedAt    *time.Time `json:"started_at"`
	FinishedAt   *time.Time `json:"finished_at"`
	// Unproven says that the task runs a new version of its job, and not yet for as long as the job's update.monitor says, or
	// does not yet listen where the old task has served.
	Unproven     bool   `json:"unproven,omitempty"`
	Serving      *Copy  `json:"serving,omitempty"`       // an earlier attempt that keeps running until this one runs
	Health       string `json:"health,omitempty"`        // of a running task with health checks: "starting", "healthy" or "unhealthy"
	HealthReport string `json:"health_report,omitempty"` // why it is unhealthy, or why its node cannot check that
	// Unknown says why it is not known whether the task still is in this state, as when its node is away, or Docker there does not
	// answer.
	Unknown string `json:"unknown,omitempty"`
	Moves   string `json:"moves,omitempty"` // in the answer to a request to move it: what becomes of its data
	// NotCopied says why the volumes of the task have fewer copies on other nodes than its job wants, or older ones.
	NotCopied string `json:"not_copied,omitempty"`
	// Over says that the task of a service has ended, or that of a batch job has passed its time limit. It starts again only when its job
	// is changed or restarted.
	Over bool `json:"over,omitempty"`
	// ReasonCode says for programs what the reason begins with, if that is not_restarted, not_yet_replaced, copies_data, awaits_network,
	// awaits_answer, awaits_room or lacks_port. It is awaits_node if no ready node accepts the task while another node is starting.
	ReasonCode ReasonCode `json:"reason_code,omitempty"`
	// UnknownCode says for programs why the state is not known: node_silent or engine_silent.
	UnknownCode ReasonCode `json:"unknown_code,omitempty"`
	// Canary says that the task has a version of its job that is not promoted yet.
	Canary bool `json:"canary,omitempty"`
	// Held says that the task keeps the earlier version of its job until the canaries are promoted.
	Held bool `json:"held,omitempty"`
	// OlderData says that the task runs with a copy of its volume after a failover, of which time that is, and where later writes are.
	OlderData string `json:"older_data,omitempty"`
	// Storage lists the paths at which the task's files outlive its container, sorted. Nodes up to release 0.5.0 do not send it.
	Storage []Storage `json:"storage,omitempty"`
}

// Copy is an earlier attempt at a task that still runs.
type Copy struct {
	Attempt      string     `json:"attempt"` // "web.3@1"
	Node         NodeID     `json:"node"`
	NodeName     string     `json:"node_name"`
	TemplateHash string     `json:"template_hash"`
	ContainerID  string     `json:"container_id"`
	StartedAt    *time.Time `json:"started_at"`
}

// The tasks of a service or a batch job are numbered. A global job has one task on each node, and
// nodes may join on both sides of a partition, so numbers would collide. The index of such a task is
// made from the short id of its node: that id, read as a number to the base 58, plus MaxReplicas.
// People see the id itself, as in agent.8Qm3vT4k. Every JSON reader keeps these numbers exactly.

const (
	base58   = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz" // the digits of node ids
	shortLen = 8                                                            // of a short id, in characters
	maxIndex = MaxReplicas + 58*58*58*58*58*58*58*58                        // no index is as high
)

// NodeIndex returns the index of the task that a global job has on a node, or -1 if id is not the id
// of a node.
func NodeIndex(id NodeID) int {
	if i, ok := parseShort(id.Short()); ok {
		return i
	}
	return -1
}

// parseShort returns the index of the task that a global job has on the node with the short id s.
func parseShort(s string) (index int, ok bool) {
	if len(s) != shortLen {
		return 0, false
	}
	for i := range len(s) {
		digit := strings.IndexByte(base58, s[i])
		if digit < 0 {
			return 0, false
		}
		index = index*len(base58) + digit
	}
	return index + MaxReplicas, true
}

// ValidIndex reports whether a task can have that index.
func ValidIndex(index int) bool { return index >= 0 && index < maxIndex }

// IndexName returns an index as it is written in the id of a task: "3", or the short id of a node.
func IndexName(index int) string {
	if index < MaxReplicas || !ValidIndex(index) {
		return strconv.Itoa(index)
	}
	var short [shortLen]byte
	for i, rest := shortLen-1, index-MaxReplicas; i >= 0; i, rest = i-1, rest/len(base58) {
		short[i] = base58[rest%len(base58)]
	}
	return string(short[:])
}

// parseIndex reads the index of a task as [IndexName] writes it. It also accepts decimal numbers that are too high for any
// task.
func parseIndex(s string) (index int, ok bool) {
	if index, ok := parseShort(s); ok {
		return index, true
	}
	index, err := strconv.Atoi(s)
	return index, err == nil && index >= 0 && strconv.Itoa(index) == s
}

// A TaskRestarter restarts a task with other settings than those of its job. The [Service] of a node and that of package rest are
// TaskRestarters.
type TaskRestarter interface {
	// RestartTaskWith is like RestartTask of [Service], with options.
	RestartTaskWith(ctx context.Context, id string, o TaskRestart) (Task, error)
}

// TaskRestart has the options for one restart of a task.
type TaskRestart struct {
	// StopTimeout replaces the stop timeout of the job, unless it is nil. A node that does not know it refuses the request with BadQuery
	// if it answers the request, and ignores the field if it only runs the task.
	StopTimeout *Duration
}

// Validate returns an Invalid error if the stop timeout cannot be used.
func (o TaskRestart) Validate() error { return WriteOptions{StopTimeout: o.StopTimeout}.Validate() }
