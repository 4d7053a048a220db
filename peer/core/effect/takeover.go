package effect

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// ReplicaState says how good the copies of a node are.
type ReplicaState struct {
	Moment  time.Time // that they show, of which only the ms count; zero if one of them is not whole
	Room    bool      // the node has room for the tasks
	Damaged bool      // files are missing, or known to differ from their checksums
	Taking  bool      // see [Core.Taking]
}

func (a ReplicaState) Compare(b ReplicaState) int {
	room := map[bool]int{true: 1}
	return cmp.Or(cmp.Compare(a.Moment.UnixMilli(), b.Moment.UnixMilli()), room[a.Room]-room[b.Room])
}

// The effects of taking over.
type (
	// AskReplicas finds out how good the copies of volumes are at other nodes.
	AskReplicas struct {
		Volumes []string
		At      []api.NodeID

		Found map[api.NodeID]ReplicaState // without nodes that do not answer
	}

	// PromoteReplicas makes the copies of volumes plain volumes, unless they are damaged. It can be repeated.
	PromoteReplicas struct {
		Volumes []string
		On      api.NodeID // "" for this node
		Damaged bool       // a person wants them even so

		SnapshotTime time.Time // that they show
	}
)
