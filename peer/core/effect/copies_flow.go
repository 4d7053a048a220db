package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// UpdateReplicas has the copies of volumes of this node on others show the present moment.
type UpdateReplicas struct {
	Volumes  []string // of a load
	Jobs     []string // whose tasks may start there: the nodes get their images
	To       []api.NodeID
	MaxPause time.Duration // the longest time for which tasks may stand still

	SnapshotTime time.Time
	Failed       map[api.NodeID]string           // why the copies of a node are older
	Refused      []api.NodeID                    // nodes without a whole copy that have no room for one, or data of somebody else in such a volume
	Newer        []api.NodeID                    // nodes whose copies have data that this node never sent, and were left alone
	Incarnations map[api.NodeID]map[string]int64 // what their engines have noted with the volumes, by name
}
