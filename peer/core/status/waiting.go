package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// WhyWaits says why the wanted slot k of j is not placed, as far as this node knows, or returns nil.
func WhyWaits(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if !w.Wants(j, k.Slot) {
		return nil
	}
	if why := cmp.Or(whyAtMostOnce(w, j, k), whyDataAway(w, j, k)); why != nil {
		return why
	}
	if v := w.VacancyOf(k); v != nil {
		return cmp.Or(w.WhySlotStale(j, k), whyVacant(v, w.Slots(k)))
	}
	return nil
}

// whyVacant says why no node has taken a slot since its last attempt a, which may be nil.
func whyVacant(v *world.Vacancy, a *record.Assignment) *reason.Reason {
	if v.RoomComes { // a code is about the first part of its reason
		return reason.Stored(reason.Join(v.Why, whyPreempted(a)), reason.KindAwaitsRoom)
	}
	return reason.FromText(reason.Join(whyPreempted(a), v.Why))
}

// whyPreempted says for which task the attempt a, which may be nil, was stopped, or returns "".
func whyPreempted(a *record.Assignment) string {
	if a == nil || !a.Preempted() {
		return ""
	}
	return a.Reason
}

// AuctionID returns the id of this node's last auction in which no node took the unserved slot k, or "".
func AuctionID(w *world.World, k record.SlotKey) string {
	if v := w.VacancyOf(k); v != nil {
		return v.AuctionID
	}
	return ""
}

// whyAtMostOnce says why slot k of j does not run, if the cause is that it runs at most once: the node that awards it is
// away, an award is not answered, or the task may have run on a node that is lost. It returns nil otherwise.
func whyAtMostOnce(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if !j.Lifecycle().AtMostOnce {
		return nil
	}
	a, awarder := w.Slots(k), w.Node(j.Awarder.Node)
	condition := w.Condition(j, k)
	switch {
	case condition == world.Unserved && !w.AwarderRemains(j):
		return reason.New(reason.AwarderLeft)
	case condition == world.Unserved && !awarder.IsAwarderOf(j):
		return reason.New(reason.AwarderAway, awarder.NameOr(j.Awarder.Node.Short()))
	case condition == world.Undecided && a.State == record.Awarded:
		return reason.New(reason.NotDecided, w.NameOf(a.Owner()))
	case condition == world.Spent && !a.State.Final():
		ran := reason.MayHaveRun
		if a.State == api.Running {
			ran = reason.RanOnce
		}
		return reason.New(ran, w.NameOf(a.Owner()), k.Job)
	}
	return nil
}

// whyDataAway says that slot k of j waits for a secret, for a replica that it reads, or for the node that has its data or
// on which it was deployed, and how a user can start it elsewhere. It returns nil if the slot waits for none of these.
func whyDataAway(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if why := cmp.Or(w.WhyNoSecret(j), policy.Replicas(w).WhyNoReplica(j, k)); why != nil {
		return why
	}

	h := w.AbsentHolders(j, k)
	switch {
	case h == nil && w.Holders(j, k) == nil:
		return whyDeployedElsewhere(w, j)
	case h == nil:
		return nil
	case h.Sidecar, h.Why.Is(reason.OldPrimaryMayWrite), h.Why.Is(reason.OldPrimaryStops):
		return h.Why
	case h.DataOf != record.SlotKey{}:
		j, k = w.Job(h.DataOf.Job), h.DataOf
	}

	if why := policy.Recovery(w).WhyAwaits(j, k); why != nil {
		return why
	}
	return whyHoldersAway(w, j, k, h)
}

// whyHoldersAway says that slot k of j waits for the absent holders h of its data, and what a user can do.
func whyHoldersAway(w *world.World, j *record.Job, k record.SlotKey, h *world.Holders) *reason.Reason {
	how := reason.New(reason.StartsWithout, k)
	advice := policy.Recovery(w).AdviseReplica(k)
	if without := policy.Recovery(w).AdviseEmpty(j, k); advice != nil && without != nil {
		advice = reason.New(reason.OneAndOther, advice, without)
	}
	if h.Why.Is(reason.OnlyReplicas) && advice != nil {
		return reason.New(reason.OneAndOther, h.Why, advice)
	}

	warning := whyUnfenced(w, j, k)
	if len(h.Nodes) == 0 && warning != nil {
		return reason.New(reason.OneAndOther, reason.New(reason.DataApart, h.Why, k), warning)
	}
	if len(h.Nodes) == 0 {
		return afterBackup(w, j, k, reason.New(reason.DataApart, h.Why, k))
	}

	if h.Fenced {
		how = reason.New(reason.StartsIfSure, k)
	} else if advice != nil {
		how = advice
	} else if old, hint := policy.Recovery(w).LiveOldData(j, k, policy.Recovery(w).OldDataOf(j, k)); hint != nil {
		how = reason.New(reason.OneAndOther, old, hint)
	}
	if !h.Fenced && advice == nil && !j.Lifecycle().Global {
		how = reason.New(reason.OneAndOther, adviseRestore(w, j, k, h.Nodes[0]), how)
	}

	how = afterBackup(w, j, k, how)
	if warning != nil {
		how = reason.New(reason.OneAndOther, warning, how)
	}
	if soon := WhyNoFailoverYet(w, j, k); soon != nil {
		how = reason.New(reason.OneAndOther, soon, how)
	}

	last := lastSeen(w, h.Nodes)
	if !last.IsMember() {
		return reason.New(reason.DataLeft, h.Why, how)
	}
	return reason.New(reason.DataGone, h.Why, last.AbsentSince.UTC().Format(time.RFC3339), how)
}

// lastSeen returns the first of the absent nodes, or the member among them that went away last, if that was later.
func lastSeen(w *world.World, nodes []api.NodeID) *world.Node {
	last := w.Node(nodes[0])
	for _, id := range nodes {
		if n := w.Node(id); n.IsMember() && n.AbsentSince.After(last.AbsentSince) {
			last = n
		}
	}
	return last
}

// whyUnfenced warns that the primary of a replicated volume of slot k of j is away, and that no lease stops its tasks. A
// user who moves the task then has to make sure that the two instances do not run at once. It returns nil if there is no
// such primary.
func whyUnfenced(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		primary := w.PrimaryOf(name)
		if primary == nil || primary.MayBeEmpty && !w.HasData(name) {
			continue
		}
		if primary.Quorum.Fences() || w.IsReachable(primary) || j.Spec.Copies == 0 && w.ReplicasOf(k) == nil {
			continue
		}
		if n := w.Node(w.NodeOfVolume(primary)); n.IsMember() {
			return reason.New(reason.Unfenced, w.NameOf(n.ID))
		}
	}
	return nil
}

// WhyNoFailoverYet says when a replica of the data of slot k of j will be promoted, now that the primary is away, or why
// none will. It returns nil if the volumes have no quorum, or no undamaged replica on a live node.
func WhyNoFailoverYet(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if !slices.ContainsFunc(w.Volumes(name), (*record.Volume).IsReplica) {
			continue
		}

		primary := w.PrimaryOf(name)
		if primary != nil && len(primary.Mounts) > 0 {
			return reason.New(reason.MountsNotReplicated, reason.List(primary.Mounts))
		}
		if primary == nil || primary.Quorum == nil {
			continue
		}
		if primary.Quorum.OpensFailover() || len(primary.Quorum.Voters) == 1 {
			return reason.New(reason.LostTooSoon)
		}

		up, left := 0, 0
		for _, id := range primary.Quorum.Voters {
			if n := w.Node(id); n.IsMember() {
				left++
				if n.Up() {
					up++
				}
			}
		}

		if need := policy.QuorumSize(len(primary.Quorum.Voters), left, true); up < need {
			return reason.New(reason.TooFewMembers, up, left, need)
		}
		if !slices.ContainsFunc(w.Volumes(name), func(v *record.Volume) bool { return v.IsReplica() && !v.Damaged && w.IsReachable(v) }) {
			return nil
		}
		return cmp.Or(whyAllRefuse(w, k, name), w.Stale, reason.New(reason.FailsOver, time.Duration(primary.Quorum.LeaseTime)))
	}
	return nil
}

// adviseRestore says how a user can start slot k of j with data restored from a backup or a disk, while holder, the node
// that had the data, is away.
func adviseRestore(w *world.World, j *record.Job, k record.SlotKey, holder api.NodeID) *reason.Reason {
	advice := reason.New(reason.StartsRestored, k)
	if name := successor(w, holderName(w, j, k, holder)); name != "" {
		advice = reason.New(reason.StartsOnSuccessor, name, k)
	}
	if deployedOn(j) == holder {
		advice = reason.New(reason.DeployThere, advice)
	}
	return advice
}

// afterBackup returns advice, and before it the way to a backup of the first volume of slot k of j that is gone, if one is.
func afterBackup(w *world.World, j *record.Job, k record.SlotKey, advice *reason.Reason) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if policy.Recovery(w).IsGone(name) {
			return reason.New(reason.OneAndOther, policy.Recovery(w).AdviseBackup(name, "NODE"), advice)
		}
	}
	return advice
}

// successor returns name, that of a node that is away, if exactly one live node has the same name, and "" otherwise.
//
// A machine that is installed anew has another key, so it is another node, even with the old name and the old data. Only a
// user knows whether the data is back. So tasks wait for the old node, and their reasons say how to go on with the new one.
func successor(w *world.World, name string) string {
	count := 0
	for _, n := range w.Nodes {
		if n.Up() && n.Name == name {
			count++
		}
	}
	if count != 1 {
		return ""
	}
	return name
}

// holderName returns the name of the node id, which has the data of slot k of j. The pin and the volume records know the
// name even after that node was removed.
func holderName(w *world.World, j *record.Job, k record.SlotKey, id api.NodeID) string {
	if pin := w.Pin(j, k); pin != nil && pin.Node == id && pin.NodeName != "" {
		return pin.NodeName
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if primary := w.PrimaryFor(j, k, name); primary != nil && primary.Node == id && primary.NodeName != "" {
			return primary.NodeName
		}
	}
	return w.NameOf(id)
}

// deployedOn returns the node to which a constraint ties j, if j is a service of a Compose project, or "".
func deployedOn(j *record.Job) api.NodeID {
	const prefix = "node.id=="
	i := slices.IndexFunc(j.Spec.Constraints, func(c string) bool { return strings.HasPrefix(c, prefix) })
	if i < 0 || j.Spec.Project() == "" {
		return ""
	}
	return api.NodeID(strings.TrimPrefix(j.Spec.Constraints[i], prefix))
}

// whyDeployedElsewhere says that the Compose service j is tied to a node that has left, or that a new node of the same name
// has replaced. It returns nil otherwise.
func whyDeployedElsewhere(w *world.World, j *record.Job) *reason.Reason {
	id := deployedOn(j)
	if id == "" {
		return nil
	}
	n := w.Node(id)
	switch {
	case n.Up():
		return nil
	case successor(w, w.NameOf(id)) != "":
		return reason.New(reason.HeldToEarlier, w.NameOf(id))
	case !n.IsMember():
		return reason.New(reason.HeldToLeft)
	}
	return nil
}
