package api

import "time"

// Plan is the result of a dry run: what a write would do if it were made now. It reserves
// nothing, so the real write may go another way. It treats all tasks at once, although an update
// would replace them a few at a time.
type Plan struct {
	Action string     `json:"action"` // "create", "update", "unchanged", or "replace" for a batch job, which is removed and created again
	Slots  []PlanSlot `json:"slots"`  // by index; with "replace", the tasks of the old job come first
}

// PlanSlot says what would happen to one task.
type PlanSlot struct {
	Task      string  `json:"task"`   // "web.3"
	Action    string  `json:"action"` // "create", "keep", "move" (replaced, maybe on the same node) or "stop"
	From      NodeID  `json:"from"`   // the node that has it now; empty if none has
	FromName  string  `json:"from_name"`
	Node      NodeID  `json:"node"` // the node that would get it; empty if none would
	NodeName  string  `json:"node_name"`
	Score     float64 `json:"score"`      // of the node's bid, if the task would be created or moved
	StopFirst bool    `json:"stop_first"` // the old copy would have to stop before the new one starts
	Reason    string  `json:"reason"`     // why it would be moved, or why no node would take it
}

// Generation is one version of a job that the node that answers knows.
type Generation struct {
	Generation uint64    `json:"generation"`
	ETag       string    `json:"etag"`
	ID         string    `json:"id"`     // the id of the job; if the job was removed and created again, it has changed
	State      string    `json:"state"`  // "current", "replaced", "failed" if the job went back from it by itself, or "void" if another write was made at the same time and this one has no effect
	Writer     NodeID    `json:"writer"` // the node that took the request; empty if that is no longer known
	WriterName string    `json:"writer_name"`
	Token      string    `json:"token,omitempty"` // the name of the token with which the request came, if it has one
	Time       time.Time `json:"time"`
	Image      string    `json:"image"`
	Digest     string    `json:"digest,omitempty"` // which image of that name; empty if each node decides
	Replicas   int       `json:"replicas"`
	Reason     string    `json:"reason,omitempty"` // why it failed, or why the job went back to this form by itself
	Changed    []string  `json:"changed"`          // the fields that differ from the next older version in this list
}
