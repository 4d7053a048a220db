package status

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Remark adds to each entry of a list of volumes what a person may want to do about it.
func Remark(w *world.World, all []api.VolumeCopy) {
	for i := range all {
		shown := &all[i]
		v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
		if v == nil || v.Removed || !slices.ContainsFunc(w.Index.Volumes[shown.Name], func(v *record.Volume) bool { return v.Replica }) {
			continue
		}
		shown.Reason = reason.Join(shown.Reason, whySpare(w, v, shown.NodeName).String())
		if n := w.Node(shown.Node); n.Up() && !n.SetsAside && (shown.Used || shown.Copy) {
			shown.Reason = reason.Join(shown.Reason, reason.New(reason.UpgradeNode, shown.NodeName).String())
		}
	}
}

// whySpare says that the jobs of a volume ask for fewer copies than there are, if v is one of the youngest. It returns nil otherwise,
// and while anything is wrong with the home or the copies: then v may have data that no other machine has.
func whySpare(w *world.World, v *record.Volume, on string) *reason.Reason {
	slots := w.Index.SlotsMounting(v.Key.Name)
	if !v.Replica || len(slots) == 0 || w.LacksPrimary(v.Key.Name) {
		return nil
	}
	if home := w.PrimaryOf(v.Key.Name); home == nil || home.Lost || !w.IsReachable(home) {
		return nil
	}
	wanted, older := 0, 0
	for _, k := range w.GroupOf(slots[0]).Slots {
		if a := w.Slots(k); a != nil && a.ReplicationError != "" {
			return nil
		}
		wanted = max(wanted, w.Index.Jobs[k.Job].Spec.Copies)
	}
	for _, o := range w.Index.Volumes[v.Key.Name] {
		if o.Replica && record.PrimaryFirst(o, v) < 0 && w.IsReachable(o) {
			older++
		}
	}
	switch {
	case wanted == 0:
		return reason.New(reason.ReplicaUnwanted, v.Key.Name, on)
	case older >= wanted:
		return reason.New(reason.ReplicaSurplus, wanted, v.Key.Name, on)
	}
	return nil
}

// whyUpgrade names a node of the third release that is the home of the data of slot k or has a copy of them, or returns nil.
func whyUpgrade(w *world.World, k record.SlotKey) *reason.Reason {
	for _, name := range w.GroupOf(k).Volumes {
		for _, v := range w.Index.Volumes[name] {
			if n := w.Node(w.NodeOfVolume(v)); (v.Replica || v == w.PrimaryOf(name)) && n.Up() && !n.SetsAside {
				return reason.New(reason.UpgradeNode, w.NameOf(n.ID))
			}
		}
	}
	return nil
}
