package effect

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// UpdateReplicas takes a snapshot of volumes whose primaries this node has, and sends it to their replicas on other nodes.
type UpdateReplicas struct {
	Volumes  []string // the volumes of one group
	Jobs     []string // the jobs whose tasks may start on the replicas' nodes, which get their images
	To       []api.NodeID
	MaxPause time.Duration // for how long tasks may be paused at most to take the snapshot

	SnapshotTime time.Time             // the instant of the snapshot
	Failed       map[api.NodeID]string // why a node's replicas did not get the snapshot
	// Refused are nodes without a complete replica that have no room for one, or somebody else's data in a volume of that name.
	Refused []api.NodeID
	// Newer are nodes whose replicas have data that this node never sent, and were left alone.
	Newer        []api.NodeID
	Incarnations map[api.NodeID]map[string]int64 // the incarnation of each replica, by node and volume name
}

// VerifyReplicas has the nodes On check their replicas of the volumes against the checksums. It fails if a replica is damaged.
type VerifyReplicas struct {
	Volumes []string
	On      []api.NodeID
}

// ReadSnapshotTime finds out of which instant this node's replicas of a volume group have the data.
type ReadSnapshotTime struct {
	Volumes []string

	SnapshotTime time.Time // zero if one of the replicas is incomplete
	Damaged      bool      // files of a replica are missing, or known to differ from their checksums
}

// ReplicaState says how fit one node's replicas of a volume group are to be promoted.
type ReplicaState struct {
	SnapshotTime time.Time // the instant of the replicas' data, exact to the ms; zero if one is incomplete
	Room         bool      // the node has room for the group's tasks
	Damaged      bool      // files are missing, or known to differ from their checksums
	Promoting    bool      // the node is about to promote its replicas, so one with older replicas has to wait
}

// Compare returns a positive number if a is the better one to promote, and a negative one if b is. Newer data win, and then a
// node with room for the tasks.
func (a ReplicaState) Compare(b ReplicaState) int {
	room := map[bool]int{true: 1}
	return cmp.Or(cmp.Compare(a.SnapshotTime.UnixMilli(), b.SnapshotTime.UnixMilli()), room[a.Room]-room[b.Room])
}

// AskReplicas asks other nodes for the state of their replicas of the volumes.
type AskReplicas struct {
	Volumes []string
	At      []api.NodeID

	Found map[api.NodeID]ReplicaState // the state at each node that responded
}

// PromoteReplicas turns a node's replicas of the volumes into plain volumes that tasks can write to, unless they are damaged. It
// is idempotent.
type PromoteReplicas struct {
	Volumes []string
	On      api.NodeID // the node with the replicas; "" for this node
	Damaged bool       // a user wants the replicas even if they are damaged

	SnapshotTime time.Time // the instant of the promoted data
}

// DemoteVolumes turns former primaries on this node into replicas, in place. It is idempotent.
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
	Failover bool         `json:"takes,omitempty"` // the sender has a replica, and wants to promote it
}

// RequestLeases sends lease requests to the voters To, which respond with [volumes.Manager.Grant].
type RequestLeases struct {
	To       []api.NodeID
	Requests []LeaseRequest

	Granted map[api.NodeID][]string // the volumes whose leases each voter has granted
}
