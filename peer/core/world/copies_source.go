package world

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// WhyVolumeLost says that a node has lost a volume of slot k, and what a person can do: first what keeps the data.
func (w *World) WhyVolumeLost(k record.SlotKey, node, volume string) *reason.Reason {
	way := cmp.Or(w.AdviseReplica(k), w.AdviseOldData(w.Index.Jobs[k.Job], k, ""))
	if way == nil {
		return reason.New(reason.OfTask, node, reason.New(reason.VolumeLost, volume, k, node))
	}
	lost := reason.New(reason.PrimaryLost, node, volume)
	if others := slices.DeleteFunc(w.GroupOf(k).Volumes, func(name string) bool { return name == volume }); len(others) > 0 && w.ReplicasOf(k) != nil {
		lost = reason.New(reason.OneAndOther, lost, reason.New(reason.OthersInDoubt, strings.Join(others, ", ")))
	}
	return reason.New(reason.OneAndOther, lost, reason.New(reason.OneAndOther, way, reason.New(reason.StartsEmpty, k, node)))
}
