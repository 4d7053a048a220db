package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// cameFrom returns how the first volume of slot k came to its node with an earlier state of the data, or nil.
func (w *World) cameFrom(j *record.Job, k record.SlotKey) (home *record.Volume) {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if home := w.copyOf(name); home != nil && home.Failover != nil {
			return home
		}
	}
	return nil
}

// abandoned reports whether a person has moved the data of an attempt to a copy, in a cluster of two members. Then the slot does
// not wait for its absent owner. In a larger cluster it waits, since an owner that is only cut off stops its tasks during that time.
func (w *World) abandoned(j *record.Job, a *record.Assignment) bool {
	home, members := w.cameFrom(j, a.Key), 0
	if home == nil || home.Failover.Node != a.Owner() || j.Spec.Frozen() {
		return false
	}
	for _, n := range w.Nodes {
		if n.Member && !n.Left {
			members++
		}
	}
	return members <= 2 || w.bug.SkipsOldLease()
}

// whyOldHomeWrites says that slot k cannot start where a person has moved it, since the lease of the tasks at the earlier home of
// a volume may not be over. It returns nil if the slot need not wait. The slot's own wait for its owner is not enough: its job may
// have been changed or made anew, or the owner removed from the cluster.
func (w *World) whyOldHomeWrites(volume string, k record.SlotKey) *reason.Reason {
	home, a := w.copyOf(volume), w.Slots(k)
	if w.Volumes == nil || w.bug.SkipsOldLease() {
		return nil
	}
	if home != nil && (home.Failover != nil && home.Failover.Agreed > 0 || a != nil && w.Node(a.Owner()).Engine() == home.Key.Engine) {
		return nil
	}
	for _, v := range w.Volumes(volume) {
		if v == home || !v.AwaitsDemotion && v.LeftAt.IsZero() || v.Quorum == nil || len(v.Quorum.Voters) <= 2 {
			continue
		}
		n, lease := w.Node(w.firstWith(v)), time.Duration(v.Quorum.LeaseTime)
		on, recent := "another node", w.Now.Before(v.LeftAt.Add(lease))
		if home != nil {
			on = w.NameOf(w.firstWith(home))
		}
		switch {
		case !n.Up() && w.Now.Before(n.AbsentSince.Add(lease)) && (v.AwaitsDemotion || recent):
			return reason.New(reason.OldPrimaryMayWrite, on, cmp.Or(v.NodeName, w.NameOf(n.ID)), lease)
		case n.Up() && n.Keeps && recent && (a == nil || a.Owner() != n.ID): // it drops the guard then, see dropLeftGuards
			return reason.New(reason.OldPrimaryStops, on, w.NameOf(n.ID))
		}
	}
	return nil
}

// whyUnfenced says that a volume of slot k of j is meant to have copies, and that its home is away without a lease. A person who moves the
// task then has to see to it that the two do not run at once. It returns nil if there is no such home.
func (w *World) whyUnfenced(j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		home := w.copyOf(name)
		if home == nil || home.MayBeEmpty && !w.isMade(name) || home.Quorum.Fences() || w.anyOn(home) || j.Spec.Copies == 0 && w.CopiesOf(k) == nil {
			continue
		}
		if n := w.Node(w.firstWith(home)); n.Member && !n.Left {
			return reason.New(reason.Unfenced, w.NameOf(n.ID))
		}
	}
	return nil
}

// whyEarlier says that a task works with a copy of its data, and what is on its earlier node, or nil.
func (w *World) whyEarlier(j *record.Job, k record.SlotKey) *reason.Reason {
	home := w.cameFrom(j, k)
	if home == nil {
		return nil
	}
	came, from := home.Failover, w.NameOf(home.Failover.Node)
	if kept := w.keptSince(home.Key.Name, came); kept != "" {
		return reason.New(reason.LaterKept, came.SnapshotTime.UTC().Format(time.RFC3339), from, kept)
	}
	for _, v := range w.Volumes(home.Key.Name) {
		if v.AwaitsDemotion && v.Key.Engine == came.Engine && came.Seen.After(came.SnapshotTime) {
			return reason.New(reason.LaterThere, came.SnapshotTime.UTC().Format(time.RFC3339), from, came.Seen.Sub(came.SnapshotTime).Round(time.Second))
		}
	}
	return nil
}

// WhyTakenOver says why slot k of j runs where it does, if that node has taken its data over from another one, or nil.
func (w *World) WhyTakenOver(j *record.Job, k record.SlotKey) *reason.Reason {
	home := w.cameFrom(j, k)
	if home == nil || home.Failover.Agreed == 0 {
		return nil
	}
	return reason.New(reason.FailedOver, w.NameOf(w.nodesWith(home)[0]), home.Failover.Agreed, home.Failover.Of, w.NameOf(home.Failover.Node))
}

// whyNotTaken says when another node will start slot k of j with a copy of its data, whose home is away, or why none will. It returns nil
// if there are no copies.
func (w *World) whyNotTaken(j *record.Job, k record.SlotKey) *reason.Reason {
	if w.CopiesOf(k) == nil {
		return nil
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		home := w.copyOf(name)
		if home != nil && len(home.Mounts) > 0 {
			return reason.New(reason.MountsNotReplicated, reason.List(home.Mounts))
		}
		if home == nil || home.Quorum == nil {
			continue
		}
		if home.Quorum.OpensFailover() || len(home.Quorum.Voters) == 1 {
			return reason.New(reason.LostTooSoon)
		}
		up, left := 0, 0
		for _, id := range home.Quorum.Voters {
			if n := w.Node(id); n.Member && !n.Left {
				left++
				if n.Up() {
					up++
				}
			}
		}
		if need := enough(len(home.Quorum.Voters), left, true); up < need {
			return reason.New(reason.TooFewMembers, up, left, need)
		}
		return reason.New(reason.FailsOver, time.Duration(home.Quorum.LeaseTime))
	}
	return nil
}
