package record

import "github.com/exitae337/orchestergo/api"

// A batch job that forbids restarts runs each of its tasks at most once. Nodes that do not see
// each other cannot agree on who starts a task, so one node alone awards the tasks of such a
// job. Before it sends an award, it writes a note of the award to as many disks as make a write
// safe. The note is the record of the slot, in the name of the node that is to get it, in the
// state awarded. That node answers with the next version of the record: accepted, or declined.
// Only a slot whose last award was declined is awarded again. If the node is lost before its
// answer is known, the task may have run, and people decide what to do.

// Awarder is the node that alone awards the tasks of a job: the one that created the job, for as long
// as it is a member, and after it the one that has been a member for the longest.
type Awarder struct {
	Node   api.NodeID `json:"node"`
	Joined int64      `json:"joined"`          // as in Node: a node that left and joined again is another member
	After  uint64     `json:"after,omitempty"` // how many nodes awarded the tasks before
}

// Awarded is the state of a record that is only the note of an award: the node that is to get the
// slot has not decided yet.
const Awarded api.TaskState = "awarded"
