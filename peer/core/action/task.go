package action

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Start starts the container of an attempt that this node owns.
type Start struct {
	Key      record.SlotKey
	Epoch    uint64
	Restarts int    // how often the task has restarted in this epoch, this start included
	Why      string // why the task exited, if this is a restart
	Crashed  bool   // the task exited unexpectedly, and the restart policy starts it again
	Earlier  bool   // Epoch is that of the old instance, which serves the slot since later attempts have failed

	FailedStart time.Time // see [Report.FailedStart]
}

func (a Start) String() string { return fmt.Sprintf("start %s@%d", a.Key, a.Epoch) }

// ElsewhereError says that an attempt was not started, since this node does not have the right data for it.
type ElsewhereError struct{ Why *reason.Reason }

func (e ElsewhereError) Error() string { return e.Why.String() }

// Stop stops a container on this node.
type Stop struct {
	Container Container
	Grace     time.Duration // how long the task has to exit before it is killed
	Why       *reason.Reason
}

func (a Stop) String() string { return fmt.Sprintf("stop %s: %s", a.Container.Labels.Task(), a.Why) }

// Remove removes an exited container.
type Remove struct{ Container Container }

func (a Remove) String() string { return "remove " + a.Container.Labels.Task().String() }

// RecordPin writes the pin that ties a slot to this node, which runs the slot and has its data. See [record.Pin].
type RecordPin struct {
	Key   record.SlotKey
	Epoch uint64
}

func (a RecordPin) String() string { return "keep the data of " + a.Key.String() }

// CheckWriters finds out whether a running task's warning about another writer still applies.
type CheckWriters struct {
	Key   record.SlotKey
	Epoch uint64
}

func (a CheckWriters) String() string { return "check the other writers of " + a.Key.String() }

// CheckData runs the [record.DataCheck] of an attempt that has ended.
type CheckData struct {
	Key   record.SlotKey
	Epoch uint64
	// OldRuns says that the previous version has never stopped, and still runs on the data. A rollback then starts nothing on it.
	OldRuns bool
}

func (a CheckData) String() string { return "check the data of " + a.Key.String() }

// Report writes the observed state of a local task to its assignment. The fields after Kind are ignored if they are zero.
type Report struct {
	Key       record.SlotKey
	Epoch     uint64
	State     api.TaskState
	Reason    string
	Kind      reason.Kind // of Reason; see [Report.Because]
	Container *runtime.Container
	Ended     time.Time // when the task exited, if it is to be started again later
	Failed    bool      // the attempt counts as one more failure of the slot
	Declined  bool      // the award was not accepted
	Proven    bool      // the task has run for long enough after an update to count as good
	Over      bool      // the task does not start again by itself
	// NoPlatform says that the image does not exist for this machine's platform. Then this node takes no tasks with the image,
	// and Failed does not count, so that other nodes can take the task at once.
	NoPlatform bool
	// FailedStart is the time of a start that has failed and uses up an attempt; see [record.UsedAttempts].
	FailedStart time.Time
}

// Because returns a copy of the report with Reason and Kind set from the given reason.
func (a Report) Because(why *reason.Reason) Report {
	a.Reason = why.String()
	a.Kind = why.Kind()
	return a
}

func (a Report) String() string {
	return strings.TrimSuffix(fmt.Sprintf("report %s@%d %s: %s", a.Key, a.Epoch, a.State, a.Reason), ": ")
}

// Serve records which old instance on this node, if any, keeps serving a slot after the slot's latest attempt has ended.
type Serve struct {
	Key       record.SlotKey
	Epoch     uint64     // of the attempt that has ended
	Container *Container // the old instance that serves the slot; nil if none does
	Restart   bool       // the old instance has exited, and is to be started again
}

func (a Serve) String() string {
	switch {
	case a.Restart:
		return fmt.Sprintf("nothing serves %s@%d for a moment", a.Key, a.Epoch)
	case a.Container == nil:
		return fmt.Sprintf("nothing serves %s@%d", a.Key, a.Epoch)
	}
	return fmt.Sprintf("serve %s@%d by %s", a.Key, a.Epoch, a.Container.Labels.Task())
}

// CopyOutput copies the output of a batch task to other nodes, and then reports the task's result.
type CopyOutput struct {
	Container Container
	Report    Report
}

func (a CopyOutput) String() string {
	return "copy the output of " + a.Container.Labels.Task().String()
}

// Relist asks the drivers for the containers again, since the last list is too old to decide about a task.
type Relist struct{ Key record.SlotKey }

func (a Relist) String() string { return "list again for " + a.Key.String() }

// Adopt writes the record of a slot from the labels of its container. It is needed if the table has an older record or none,
// because this node's disk or its last writes were lost.
type Adopt struct{ Container Container }

func (a Adopt) String() string { return "adopt " + a.Container.Labels.Task().String() }
