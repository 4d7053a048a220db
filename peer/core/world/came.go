package world

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// PromotedVolume returns how the first volume of slot k came to its node with an earlier state of the data, or nil.
func (w *World) PromotedVolume(j *record.Job, k record.SlotKey) (home *record.Volume) {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if home := w.PrimaryOf(name); home != nil && home.Failover != nil {
			return home
		}
	}
	return nil
}

// abandoned reports whether a person has moved the data of an attempt to a copy, in a cluster of two members. Then the slot does
// not wait for its absent owner. In a larger cluster it waits, since an owner that is only cut off stops its tasks during that time.
func (w *World) abandoned(j *record.Job, a *record.Assignment) bool {
	home, members := w.PromotedVolume(j, a.Key), 0
	if home == nil || home.Failover.Node != a.Owner() || j.Spec.Frozen() {
		return false
	}
	for _, n := range w.Nodes {
		if n.Member && !n.Left {
			members++
		}
	}
	return members <= 2 || w.Bug.SkipsOldLease()
}

// WhyOldPrimaryWrites says that slot k cannot start where a person has moved it, since the lease of the tasks at the earlier home of
// a volume may not be over. It returns nil if the slot need not wait. The slot's own wait for its owner is not enough: its job may
// have been changed or made anew, or the owner removed from the cluster.
func (w *World) WhyOldPrimaryWrites(volume string, k record.SlotKey) *reason.Reason {
	home, a := w.PrimaryOf(volume), w.Slots(k)
	if w.Volumes == nil || w.Bug.SkipsOldLease() {
		return nil
	}
	if home != nil && (home.Failover != nil && home.Failover.Agreed > 0 || a != nil && w.Node(a.Owner()).Engine() == home.Key.Engine) {
		return nil
	}
	for _, v := range w.Volumes(volume) {
		if v == home || !v.AwaitsDemotion && v.LeftAt.IsZero() || v.Quorum == nil || len(v.Quorum.Voters) <= 2 {
			continue
		}
		n, lease := w.Node(w.NodeOfVolume(v)), time.Duration(v.Quorum.LeaseTime)
		on, recent := "another node", w.Now.Before(v.LeftAt.Add(lease))
		if home != nil {
			on = w.NameOf(w.NodeOfVolume(home))
		}
		switch {
		case !n.Up() && w.Now.Before(n.AbsentSince.Add(lease)) && (v.AwaitsDemotion || recent):
			return reason.New(reason.OldPrimaryMayWrite, on, cmp.Or(v.NodeName, w.NameOf(n.ID)), lease)
		case n.Up() && n.SetsAside && recent && (a == nil || a.Owner() != n.ID): // it drops the guard then, see dropLeftGuards
			return reason.New(reason.OldPrimaryStops, on, w.NameOf(n.ID))
		}
	}
	return nil
}
