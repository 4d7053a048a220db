package api

// A NodeLoss predicts what would happen if one node failed now and nothing else changed.
type NodeLoss struct {
	Node       NodeID     `json:"node"`
	NodeName   string     `json:"node_name"`
	Tasks      []TaskFate `json:"tasks"`      // the node's tasks, and the tasks on other nodes that would be affected
	Overfilled []Overfill `json:"overfilled"` // the nodes whose tasks would use more memory than the node has
}

// Fate is the predicted outcome for a task after a node failure. Later releases may add values.
type Fate string

// Values of [Fate].
const (
	FateMoves     Fate = "moves"     // the task moves to another node, regardless of the order in which tasks are placed
	FateCompetes  Fate = "competes"  // there is capacity for the task, unless other tasks claim it first
	FateDown      Fate = "down"      // no other node can run the task
	FatePreempted Fate = "preempted" // the task runs on another node, and is likely to be stopped for a higher-priority task
	FateEnds      Fate = "ends"      // the task is not meant to be replaced, for example because its job is global
	FateUnknown   Fate = "unknown"   // the outcome cannot be determined without an auction
)

// Lack identifies the unmet requirement that would keep a task from running. Later releases may add values.
type Lack string

// Values of [Lack].
const (
	LackRoom   Lack = "room"   // unreserved CPU or memory
	LackCopy   Lack = "copy"   // a copy of the task's data on another node
	LackQuorum Lack = "quorum" // enough nodes to agree on which node may write to the task's volumes
	LackImage  Lack = "image"  // the task's image on another node
	LackNode   Lack = "node"   // another node that is eligible to run the task
)

// A TaskFate is the predicted outcome for one task after a node failure.
type TaskFate struct {
	Task   string  `json:"task"` // such as "web.3"
	Job    string  `json:"job"`
	Type   JobType `json:"type"` // the job type
	Fate   Fate    `json:"fate"`
	Lacks  Lack    `json:"lacks,omitempty"` // set if the task would stay down, or is likely to
	Reason string  `json:"reason"`          // a human-readable explanation
}

// An Overfill is a node that would receive more tasks than fit in its memory, based on their actual usage.
type Overfill struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Use      Bytes  `json:"use"`      // the memory that would be in use
	Capacity Bytes  `json:"capacity"` // the node's memory capacity
}
