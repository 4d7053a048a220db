package plan

import (
	"cmp"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// inherits reports whether this node is to take j over: the node that awarded its open tasks is
// no member any more, and this one has been a member for the longest. Any member may have the
// note of an earlier award, so this node has to have compared tables with all of them.
func inherits(w *world.World, j *record.Job) bool {
	if once := j.Lifecycle().AtMostOnce; !once && !j.Spec.Once() || once && w.AwarderRemains(j) {
		return false
	}
	self := w.Node(w.Self)
	for id, n := range w.Nodes {
		older := cmp.Or(cmp.Compare(n.Joined, self.Joined), cmp.Compare(id, w.Self)) < 0
		knowsMore := id != w.Self && (!n.Alive || n.Unsynced)
		if n.Member && !n.Left && (n.Joined == 0 || knowsMore || older) {
			return false
		}
	}
	for i := range w.Wanted(j) {
		if w.Condition(j, j.Slot(i)) == world.Unserved {
			return true
		}
	}
	return w.IsDue(j)
}
