package status

import (
	"cmp"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyApart says that the volumes which are copied with those of slot k have different homes, so that none sees to their copies. It
// returns nil if they have one.
func whyApart(w *world.World, k record.SlotKey) *reason.Reason {
	var first *record.Volume
	for _, name := range w.GroupOf(k).Volumes {
		used := w.PrimaryOf(name)
		if first = cmp.Or(first, used); used != nil && used.Key.Engine != first.Key.Engine {
			return reason.New(reason.GroupSplit, w.DescribeVolume(first), w.DescribeVolume(used))
		}
	}
	return nil
}
