package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// The effects of moving volumes.
type (
	// DryAuction holds an auction that awards nothing.
	DryAuction struct {
		Lot bidding.Lot

		Result bidding.Result
	}

	// MigrateVolumes copies named volumes of this node to another one. A second one for the same volumes sends what has
	// changed since.
	MigrateVolumes struct {
		Volumes     map[string]int64 // the life of each, if the other node has yet to make it
		Jobs        []string         // whose tasks come with them: the other node gets what they need
		To          api.NodeID
		Outdated    []string // see [volumes.Outdated]
		HasReplicas bool     // the other node has copies of them all, so that it needs only what has changed since
		Last        bool     // nothing writes to the volumes any more, and afterwards the other node has them whole

		Incarnations map[string]int64 // the life that each has there
		Existing     []string         // volumes of these names that the other node had already, and that stay as they are
		SnapshotTime time.Time        // of the data that the other node has, if Copied and Last
		Newer        bool             // its copies have data that this node never sent, and were left alone; also after an error
	}
)
