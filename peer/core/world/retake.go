package world

import (
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayReclaim reports whether the plan would leave the attempt mine where it is. A slot that is frozen, runs at most once or has data on
// its node is not replaced merely because that node is out of reach: a person or a failover has moved it, and it stays moved. The
// records that say so may come later than that of the slot, so they are not asked.
func (w *World) MayReclaim(j *record.Job, mine *record.Assignment) bool {
	k := mine.Key
	if j.Lifecycle().AtMostOnce || j.Spec.Frozen() || !w.Index.CanRead(k.Job) || !w.sharesAllData(j, k) || w.Bound(j, k) != nil {
		return false
	}
	then := *w
	then.Surpluses, then.Slots = nil, func(of record.SlotKey) *record.Assignment {
		if of == k {
			return mine
		}
		return w.Slots(of)
	}
	return then.WhyMove(j, mine) == nil && then.WhyCutOff(j, mine) == nil
}

// sharesAllData reports whether all data of slot k, if it has any, are known to be on the network.
func (w *World) sharesAllData(j *record.Job, k record.SlotKey) bool {
	home := w.Pins(k.Pin())
	return !slices.ContainsFunc(j.Spec.Data(), func(path string) bool { return home == nil || !slices.Contains(home.Shared, path) }) &&
		!slices.ContainsFunc(j.Spec.BindingVolumes(k.Slot), func(name string) bool {
			copies := w.Volumes(name)
			return len(copies) == 0 || slices.ContainsFunc(copies, func(v *record.Volume) bool { return !v.Shared })
		})
}
