package action

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// An Action is one step that a node should take. It can be printed, compared and carried out.
type Action interface {
	fmt.Stringer
}

// A Rewrite is an action that changes a job, as a request of a user does. The node writes the change, and plans nothing for the
// job until that is done.
type Rewrite interface {
	Action
	rewritesJob()
}

func (BecomeAwarder) rewritesJob() {}

func (RollBack) rewritesJob() {}

func (BeginRun) rewritesJob() {}

func (ResetTimer) rewritesJob() {}

func (FollowSecrets) rewritesJob() {}

// Auction asks for an auction of slots of one job.
type Auction struct {
	Job         string
	Incarnation int64
	Slots       []int // ascending
	Reason      string
	Move        bool // the slots are served, and should be served elsewhere or in a new form
}

func (a Auction) String() string {
	verb := "place"
	if a.Move {
		verb = "move"
	}
	return fmt.Sprintf("%s %s%v: %s", verb, a.Job, a.Slots, a.Reason)
}

// AskHigher asks the nodes that rank higher whether they take care of slots.
type AskHigher struct {
	Job         string
	Incarnation int64
	Slots       []int
	Higher      []api.NodeID // the coordinator first
}

func (a AskHigher) String() string {
	return fmt.Sprintf("ask %d higher ranks about %s%v", len(a.Higher), a.Job, a.Slots)
}

// BecomeAwarder makes this node the one that awards the tasks of a job whose tasks run at most once.
type BecomeAwarder struct {
	Job         string
	Incarnation int64
}

func (a BecomeAwarder) String() string { return "take over " + a.Job }

// Release asks the owner of a slot to stop its task, so that the slot can be placed again. The
// owner does so if its record still has that epoch and it knows no later version of the job.
type Release struct {
	Key   record.SlotKey
	Epoch uint64
	Owner api.NodeID
	Job   gossip.Stamp
	Via   []api.NodeID // nodes that may pass it on, in this order, if the owner does not answer
}

// Start starts the attempt that the record of the slot is about.
type Start struct {
	Key      record.SlotKey
	Epoch    uint64
	Restarts int    // in this epoch, this one included
	Why      string // why the task ended, if this is a restart
	Earlier  bool   // the epoch is that of the copy that serves the slot since later attempts have failed
}

func (a Start) String() string { return fmt.Sprintf("start %s@%d", a.Key, a.Epoch) }

// Stop ends a container.
type Stop struct {
	Container Container
	Grace     time.Duration // how long the task has to end by itself
	Why       *reason.Reason
}

func (a Stop) String() string { return fmt.Sprintf("stop %s: %s", a.Container.Labels.Task(), a.Why) }

// Remove removes an exited container.
type Remove struct{ Container Container }

func (a Remove) String() string { return "remove " + a.Container.Labels.Task().String() }

// RecordData records that this node is the home of a slot that it runs.
type RecordData struct {
	Key   record.SlotKey
	Epoch uint64
}

func (a RecordData) String() string { return "keep the data of " + a.Key.String() }

// Report writes what this node observes of one of its attempts into the record of the slot. The
// fields after Reason change nothing if they are zero.
type Report struct {
	Key       record.SlotKey
	Epoch     uint64
	State     api.TaskState
	Reason    string
	Container *runtime.Container
	Ended     time.Time // when the task ended, if it is to be started again later
	Failed    bool      // it counts as one more failed attempt
	Declined  bool      // the award was not accepted
	Proven    bool      // the task has run for long enough
	Over      bool      // the task does not start again by itself
	// NoPlatform says that the image does not exist for this machine. Then this node takes no tasks
	// with the image, and Failed does not count, so that others can take the task at once.
	NoPlatform bool
}

func (a Report) String() string {
	return strings.TrimSuffix(fmt.Sprintf("report %s@%d %s: %s", a.Key, a.Epoch, a.State, a.Reason), ": ")
}

// Serve records which earlier copy on this node serves a slot whose last attempt has ended, or that
// none does any more.
type Serve struct {
	Key       record.SlotKey
	Epoch     uint64     // of the attempt that has ended
	Container *Container // nil: none
	Restart   bool       // the one that did has ended, and is to be started again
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

// Relist asks the drivers for the containers again, since the last list is too old to decide about a task.
type Relist struct{ Key record.SlotKey }

func (a Relist) String() string { return "list again for " + a.Key.String() }

// Adopt writes the record of a slot from the labels of its container. The table has an older record
// or none, so this node's disk or its last writes were lost.
type Adopt struct{ Container Container }

func (a Adopt) String() string { return "adopt " + a.Container.Labels.Task().String() }
