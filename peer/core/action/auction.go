package action

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Auction asks for an auction of slots of one job, which finds a node for each.
type Auction struct {
	Job         string
	Incarnation int64
	Slots       []int  // the indexes of the slots, ascending
	Reason      string // why the slots are auctioned, for users
	Move        bool   // the slots are served, and should be served on another node or with another template
	Spare       bool   // a Move away from silent nodes, which keep their tasks if they return
	LastGood    bool   // a Spare in the previous version of the job

	To api.NodeID // the node that a rebalance has chosen for the slot, or for which its single worker has stopped; "" in any other auction
}

func (a Auction) String() string {
	verb := "place"
	if a.Move {
		verb = "move"
	}
	return fmt.Sprintf("%s %s%v: %s", verb, a.Job, a.Slots, a.Reason)
}

// AskHigher asks the nodes that rank higher for a job whether one of them coordinates these unserved slots. If none does, this
// node steps in.
type AskHigher struct {
	Job         string
	Incarnation int64
	Slots       []int
	Higher      []api.NodeID // the nodes to ask, the coordinator first
}

func (a AskHigher) String() string {
	return fmt.Sprintf("ask %d higher ranks about %s%v", len(a.Higher), a.Job, a.Slots)
}

// Release asks a slot's owner to stop its task, so that the slot can be placed again. The owner complies only if its assignment still has
// the given epoch and it knows of no newer version of the job.
type Release struct {
	Key   record.SlotKey
	Epoch uint64
	Owner api.NodeID
	Job   gossip.Stamp // the stamp of the job version by which the coordinator decided
	Via   []api.NodeID // nodes that may relay the request, in this order, if the owner does not respond
}
