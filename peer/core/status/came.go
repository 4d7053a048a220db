package status

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyUnfenced says that a volume of slot k of j is meant to have copies, and that its home is away without a lease. A person who moves the
// task then has to see to it that the two do not run at once. It returns nil if there is no such home.
func whyUnfenced(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		home := w.PrimaryOf(name)
		if home == nil || home.MayBeEmpty && !w.HasData(name) || home.Quorum.Fences() || w.IsReachable(home) || j.Spec.Copies == 0 && w.ReplicasOf(k) == nil {
			continue
		}
		if n := w.Node(w.NodeOfVolume(home)); n.Member && !n.Left {
			return reason.New(reason.Unfenced, w.NameOf(n.ID))
		}
	}
	return nil
}

// whyEarlier says that a task works with a copy of its data, and what is on its earlier node, or nil.
func whyEarlier(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	home := w.PromotedVolume(j, k)
	if home == nil {
		return nil
	}
	came, from := home.Failover, w.NameOf(home.Failover.Node)
	if kept := keptSince(w, home.Key.Name, came); kept != "" {
		return reason.New(reason.LaterKept, came.SnapshotTime.UTC().Format(time.RFC3339), from, kept)
	}
	for _, v := range w.Volumes(home.Key.Name) {
		if v.AwaitsDemotion && v.Key.Engine == came.Engine && came.Seen.After(came.SnapshotTime) {
			return reason.New(reason.LaterThere, came.SnapshotTime.UTC().Format(time.RFC3339), from, came.Seen.Sub(came.SnapshotTime).Round(time.Second))
		}
	}
	return nil
}

// WhyFailedOver says why slot k of j runs where it does, if that node has taken its data over from another one, or nil.
func WhyFailedOver(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	home := w.PromotedVolume(j, k)
	if home == nil || home.Failover.Agreed == 0 {
		return nil
	}
	return reason.New(reason.FailedOver, w.NameOf(w.NodesWith(home)[0]), home.Failover.Agreed, home.Failover.Of, w.NameOf(home.Failover.Node))
}

// whyNotTaken says when another node will start slot k of j with a copy of its data, whose home is away, or why none will. It returns nil
// if there are no copies.
func whyNotTaken(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if w.ReplicasOf(k) == nil {
		return nil
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		home := w.PrimaryOf(name)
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
		if need := world.QuorumSize(len(home.Quorum.Voters), left, true); up < need {
			return reason.New(reason.TooFewMembers, up, left, need)
		}
		return reason.New(reason.FailsOver, time.Duration(home.Quorum.LeaseTime))
	}
	return nil
}
