package volumes

import (
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// Candidate returns what this node reports to a search about a volume on its engine. It returns
// false for this cluster's copies, leftovers and removed volumes, whose records may not have
// reached the node that searches.
func (l LocalVolume) Candidate(find policy.Find) (policy.Find, bool) {
	isCopyOrLeftover := l.Record.Exists() && l.Record.Role() != record.RolePrimary
	if isCopyOrLeftover || find.IsRemovedBy(l.Record) {
		return find, false
	}

	// If the cluster state was lost, a copy belongs to this cluster, and is no newer than its primary.
	if l.TableLost && find.Copy {
		return find, false
	}

	// The writer is then a task of this cluster, or has no data to damage.
	if !l.MayHoldFoundData() || find.Empty {
		find.Writer = ""
	}

	// Only orch's own volumes are likely to be copies, so the others need not wait for an inspection.
	if find.Incarnation == 0 {
		find.Fault = ""
	}
	return find, true
}
