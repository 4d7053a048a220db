package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// When a task fails soon after its job was changed, and the earlier version was good, the job's
// coordinator gives the job that version again. There is no master to decide this, so a person may
// change the job at the same moment, on the other side of a partition too. Then the person's change
// counts: its stamp is greater, see AutoWriter.

// Rollback says that a version of a job was written by a coordinator, in place of one that failed.
type Rollback struct {
	From uint64 `json:"from"` // the version that failed
	Why  string `json:"why"`
}

// AutoWriter begins the writer in the stamp of such a version. It sorts before the id of every
// node, so that a version that a person writes at the same time has the greater stamp.
const AutoWriter = "-"

// WriterID returns the node that wrote a stamp.
func WriterID(s gossip.Stamp) api.NodeID {
	id, _, _ := strings.Cut(strings.TrimPrefix(s.Writer, AutoWriter), ".") // a writer is ID.BOOT
	return api.NodeID(id)
}

// MayRollBack reports whether j gets its previous version again if tasks of the present one fail. A rollback is
// never rolled back.
func (j *Job) MayRollBack() bool {
	return j.Rollback == nil && j.Previous != nil && !j.Lifecycle().Scheduled && j.Spec.Update.FailureAction != api.FailurePause
}
