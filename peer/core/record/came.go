package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// What users are told of tasks whose node was lost, and of which other nodes have copies of the data.

// Failover says of the home of a volume that it has taken over from another one.
type Failover struct {
	Engine       string     `json:"engine"` // the one before it
	Node         api.NodeID `json:"node"`
	SnapshotTime time.Time  `json:"moment"`       // of the data: what was written later is on that engine
	Seen         time.Time  `json:"seen"`         // when that node was last seen
	At           time.Time  `json:"at"`           // when the tasks left it
	Agreed       int        `json:"agreed"`       // how many members agreed that it was gone; 0 if a person decided
	Of           int        `json:"of,omitempty"` // how many there were
}
