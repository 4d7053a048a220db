package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
)

// Store writes records to the table, and to the disks of enough nodes to make the write durable. If too few nodes are reachable, it writes
// to all that are.
type Store struct {
	Records []gossip.Record

	Greater []gossip.Record // records of the same keys with greater stamps, which other nodes have written meanwhile
}

// Sync waits until the table's record with that key is on the disk of this node.
type Sync struct{ Key string }

// AskCoordinates asks another node whether it coordinates a job, see [core.Auctioneer.Coordinates].
type AskCoordinates struct {
	Node        api.NodeID
	Job         string
	Incarnation int64
	Within      time.Duration // how long to wait for the response

	Coordinates bool
}

// AskRelease sends a request to release a slot to Node, which relays it if it is not the owner itself.
type AskRelease struct {
	Node api.NodeID
	action.Release
}

// DryAuction holds an auction that awards nothing, to find out which nodes would take a task.
type DryAuction struct {
	Lot bidding.Lot

	Result bidding.Result
}

// CopyOutput copies the output of an exited container to other nodes. After a few seconds, the copying continues in the background.
type CopyOutput struct{ Container action.Container }

// Withdraw leaves gossip and removes the node's own resources, such as its network, from the engine. It is one step of leaving the cluster.
type Withdraw struct{}
