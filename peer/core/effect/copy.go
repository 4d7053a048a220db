package effect

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
)

// UpdateCopies takes a snapshot of volumes whose primaries this node has, and sends it to their copies on other nodes.
type UpdateCopies struct {
	Volumes  []string // the volumes of one group
	Jobs     []string // the jobs whose tasks may start on the copies' nodes, which get their images
	To       []api.NodeID
	MaxPause time.Duration // for how long tasks may be paused at most to take the snapshot

	SnapshotTime time.Time             // the instant of the snapshot
	Failed       map[api.NodeID]string // why a node's copies did not get the snapshot
	// Refused lists nodes that rejected their first complete copy, because they lack disk space or have unrelated data under the same
	// volume name.
	Refused []api.NodeID
	// Newer are nodes whose copies have data that this node never sent, and were left alone.
	Newer        []api.NodeID
	Incarnations map[api.NodeID]map[string]int64 // the incarnation of each copy, by node and volume name
}

// VerifyCopies asks the listed nodes to check their copies of the volumes against the checksums. It fails if a copy is damaged.
type VerifyCopies struct {
	Volumes []string
	On      []api.NodeID
}

// ReadSnapshotTime reads the time of the snapshot that this node's copies of a volume group contain.
type ReadSnapshotTime struct {
	Volumes []string

	SnapshotTime time.Time // zero if one of the copies is incomplete
	Damaged      bool      // files of a copy are missing, or known to differ from their checksums
}

// CopyState describes how suitable one node's copies of a volume group are for promotion.
type CopyState struct {
	SnapshotTime time.Time // the instant of the copies' data, exact to the ms; zero if one is incomplete
	HasCapacity  bool      // the node has capacity for the group's tasks
	Damaged      bool      // files are missing, or known to differ from their checksums
	Promoting    bool      // the node is about to promote its copies, so one with older copies has to wait
	NotApart     bool      // another job of a task's anti-affinity group uses the node; not sent, but read from the table
}

// Compare ranks two nodes' copies of the same volumes for a failover. It returns a positive number if a is better, and a
// negative number if b is. Newer data wins, then a node with capacity for the tasks, then one without their group.
func (a CopyState) Compare(b CopyState) int {
	if order := cmp.Compare(a.SnapshotTime.UnixMilli(), b.SnapshotTime.UnixMilli()); order != 0 {
		return order
	}
	return cmp.Or(bidding.FalseFirst(a.HasCapacity, b.HasCapacity), bidding.FalseFirst(b.NotApart, a.NotApart))
}

// AskCopies asks other nodes for the state of their copies of the volumes.
type AskCopies struct {
	Volumes []string
	At      []api.NodeID

	Found map[api.NodeID]CopyState // the state at each node that responded
}

// PromoteCopies turns a node's copies of the volumes into plain volumes that tasks can write to, unless they are damaged. It
// is idempotent.
type PromoteCopies struct {
	Volumes []string
	On      api.NodeID // the node with the copies; "" for this node
	Damaged bool       // a user wants the copies even if they are damaged

	SnapshotTime time.Time // the instant of the promoted data
}

// PrepareFailover saves the snapshots of this node's copies ahead of a failover, so that [PromoteCopies] does not have to.
type PrepareFailover struct{ Volumes []string }

// AbandonFailover turns the volumes that this node has promoted for a failover back into the copies that they were, unless the table
// has them as plain volumes by now. It is idempotent, and does nothing for a copy that was not promoted.
type AbandonFailover struct{ Volumes []string }

// DemoteVolumes turns former primaries on this node into copies, in place. It is idempotent.
type DemoteVolumes struct {
	Volumes []string
	Left    time.Time // when the tasks left the volumes
	Sent    time.Time // the snapshot time that this node handed over after the tasks had stopped; zero after a failover

	Demoted []string // Volumes, without those that are lost or have to stay as they are
}

// LeaseRequest asks a voter to grant the lease of one volume to the node that sends it.
type LeaseRequest struct {
	Volume   string       `json:"volume"`
	Stamp    gossip.Stamp `json:"stamp"`           // the stamp of the primary's volume record, as the sender has it
	Failover bool         `json:"takes,omitempty"` // the sender has a copy, and wants to promote it
}

// RequestLeases sends lease requests to the listed voters, which respond with [volumes.Planner.Grant].
type RequestLeases struct {
	To       []api.NodeID
	Requests []LeaseRequest

	Granted map[api.NodeID][]string // the volumes whose leases each voter has granted
}
