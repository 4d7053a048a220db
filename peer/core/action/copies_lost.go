package action

import (
	"strings"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// When the home of a load is away, the nodes with copies note in the table which moment these show. So every node can tell a
// user what `orch move` would start the tasks with.

// RecordSnapshotTime notes which moment the copies of a load on this node show.
type RecordSnapshotTime struct{ record.VolumeGroup }

func (a RecordSnapshotTime) String() string {
	return "date the copies of " + strings.Join(a.Volumes, ", ")
}
