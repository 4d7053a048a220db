package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A volume with copies on other nodes has one home: the node that tasks write on. If it is lost, a node with a copy becomes the
// home, see takeover.go. There must never be two homes that write. So a home writes only while enough members have promised it
// the volume. The record of the volume has a [Quorum], which says whose promises count.
//
//   - A home needs the promises of half of these members, and a node that takes over those of more than half. So some member
//     would have to promise the volume to both.
//   - A member promises a volume to one of them at a time. The home counts from when it asked, so it has stopped its tasks
//     before the member promises the volume to another node. This needs no clocks that agree.
//   - An answer counts only if both have the same record of the volume. So once more than half know of the new home, the earlier
//     one never gets half again, however long it was away.
//   - A member that restarts forgets its promises. For as long as one lasts, it therefore promises nothing to a node that takes
//     over. A home goes on: nobody else can have had more than half, or they would know of the other home.
//   - Members join and leave, and not all hear of that at once. So only the home changes whose promises count. Until half of the
//     old and half of the new ones know, a home needs half of the old ones, and a node that takes over more than half of both.
//   - A removed member is gone for good, as whoever removes it says. If all others have promised, nobody is left who could have
//     promised the volume to another node.
//   - An agent that is stopped for a while, or dead, cannot stop its tasks. They end when their lease does, see lease.go.

// Quorum says which members decide about the home of a volume, and for how long. Only the home changes it. A volume without a Guard
// stays with its home, since that alone decides.
type Quorum struct {
	Voters      []api.NodeID `json:"voters"`
	OldVoters   []api.NodeID `json:"before,omitempty"` // who decided before, until enough members know the new ones
	LeaseTime   api.Duration `json:"for"`              // how long a promise lasts
	Unconfirmed bool         `json:"taken,omitempty"`  // the home has taken over, and still needs more than half
}

const marginShare = 4 // of that time before its end, the tasks are stopped

// Margin is how long before the end of a promise nobody may rely on it any more.
func (g *Quorum) Margin() time.Duration { return time.Duration(g.LeaseTime) / marginShare }
