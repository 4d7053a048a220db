package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Quorum says which members vote on who is the primary of a volume with failover, and how long their grants last. Only the
// primary changes it. A volume without a Quorum has no automatic failover.
//
// There must never be two primaries that write. So a primary writes only while half of the voters grant it a lease, and a copy
// is promoted only with the grants of more than half. Package volumes has the whole protocol.
type Quorum struct {
	Voters      []api.NodeID `json:"voters"`
	OldVoters   []api.NodeID `json:"before,omitempty"` // the voters before a change, who count until enough know the new ones
	LeaseTime   api.Duration `json:"for"`              // how long a grant lasts
	Unconfirmed bool         `json:"taken,omitempty"`  // the primary was just promoted, and still needs more than half
}

// marginShare divides the lease time to give [Quorum.Margin], which is thus a quarter of it.
const marginShare = 4

// Margin returns how long before the end of a grant the primary stops relying on it, and stops its tasks.
func (q *Quorum) Margin() time.Duration { return time.Duration(q.LeaseTime) / marginShare }

// AllowsFailover reports whether a copy could be promoted without the primary's vote. That takes at least three voters, new or
// old.
func (q *Quorum) AllowsFailover() bool { return len(q.Voters) > 2 || len(q.OldVoters) > 2 }

// IsEnablingFailover reports whether the voter set is growing from at most two to three or more. Failover becomes possible as soon as the old
// voters stop counting.
func (q *Quorum) IsEnablingFailover() bool {
	return q.AllowsFailover() && q.OldVoters != nil && len(q.OldVoters) <= 2
}

// StopsPartitionedPrimary reports whether the primary's tasks stop automatically when its node is partitioned, because their leases expire. The quorum may
// be nil.
func (q *Quorum) StopsPartitionedPrimary() bool {
	return q != nil && len(q.Voters) > 2 && !q.IsEnablingFailover()
}
