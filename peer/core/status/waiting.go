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

// WhyWaits explains why a wanted slot has not been placed. It returns nil if the slot is not wanted or this node knows no reason.
func WhyWaits(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if !w.Wants(j, k.Slot) {
		return nil
	}
	if why := cmp.Or(whyAtMostOnce(w, j, k), whyDataUnavailable(w, j, k)); why != nil {
		return why
	}
	if v := w.VacancyOf(k); v != nil {
		return cmp.Or(w.WhySlotStale(j, k), whyVacant(v, w.Slots(k)))
	}
	return nil
}

// whyVacant explains why no node has taken an unplaced slot, and mentions if its last task was preempted. The last assignment may be nil.
func whyVacant(v *world.Vacancy, a *record.Assignment) *reason.Reason {
	// Capacity is being freed. Put that first, because a reason code describes the first part of the text.
	if v.RoomComes {
		return reason.Stored(reason.Join(v.Why, whyPreempted(a)), reason.KindAwaitsRoom)
	}
	return reason.FromText(reason.Join(whyPreempted(a), v.Why))
}

// whyPreempted returns the recorded reason if the assignment was preempted by another task, or "" otherwise. The assignment may be nil.
func whyPreempted(a *record.Assignment) string {
	if a == nil || !a.Preempted() {
		return ""
	}
	return a.Reason
}

// AuctionID returns the id of the last auction in which this node failed to place the slot, or "" if there is none.
func AuctionID(w *world.World, k record.SlotKey) string {
	if v := w.VacancyOf(k); v != nil {
		return v.AuctionID
	}
	return ""
}

// whyAtMostOnce explains why the at-most-once guarantee keeps a slot from running. Either the awarder (the only node that may assign the
// job's tasks) is unavailable, the chosen node has not answered, or the task may already have run on a lost node. It returns nil in all
// other cases.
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
		return reason.New(reason.AwarderUnreachable, awarder.NameOr(j.Awarder.Node.Short()))
	case condition == world.Undecided && a.State == record.Awarded:
		return reason.New(reason.AwardUnanswered, w.NameOf(a.Owner()))
	case condition == world.Spent && !a.State.Final():
		ran := reason.MayHaveRun
		if a.State == api.Running {
			ran = reason.RanOnce
		}
		return reason.New(ran, w.NameOf(a.Owner()), k.Job)
	}
	return nil
}

// whyDataUnavailable explains which unavailable dependency the slot is waiting for: a secret, a volume copy that it reads, the node that
// has its data, or the node on which it was deployed. Where possible, the reason tells the user how to start the task elsewhere. It returns
// nil if the slot is waiting for none of these.
func whyDataUnavailable(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	if why := cmp.Or(w.WhyNoSecret(j), policy.Replicas(w).WhyNoReplica(j, k)); why != nil {
		return why
	}

	absent := w.AbsentHolders(j, k)
	switch {
	case absent == nil && w.Holders(j, k) == nil:
		// No data ties the slot to a node, but a constraint may.
		return whyDeployedElsewhere(w, j)
	case absent == nil:
		return nil
	case absent.Sidecar, absent.Why.Is(reason.OldPrimaryMayWrite), absent.Why.Is(reason.OldPrimaryStops):
		return absent.Why
	case absent.DataOf != record.SlotKey{}:
		// The slot is tied to another slot's data, so the advice must refer to that slot.
		j, k = w.Job(absent.DataOf.Job), absent.DataOf
	}

	if why := policy.Recovery(w).WhyAwaits(j, k); why != nil {
		return why
	}
	return whyHoldersUnavailable(w, j, k, absent)
}

// whyHoldersUnavailable explains that the slot is waiting for the unavailable nodes that hold its data, and lists the user's recovery
// options.
func whyHoldersUnavailable(w *world.World, j *record.Job, k record.SlotKey, holders *world.Holders) *reason.Reason {
	options := reason.New(reason.HintMoveWithoutData, k)
	copyAdvice := policy.Recovery(w).AdviseReplica(k)
	if emptyAdvice := policy.Recovery(w).AdviseEmpty(j, k); copyAdvice != nil && emptyAdvice != nil {
		copyAdvice = reason.New(reason.JoinedBySemicolon, copyAdvice, emptyAdvice)
	}
	if holders.Why.Is(reason.OnlyReplicas) && copyAdvice != nil {
		return reason.New(reason.JoinedBySemicolon, holders.Why, copyAdvice)
	}

	// An empty list of holders means that no single node has all of the data.
	warning := whyUnfenced(w, j, k)
	if len(holders.Nodes) == 0 && warning != nil {
		return reason.New(reason.JoinedBySemicolon, reason.New(reason.DataSplit, holders.Why, k), warning)
	}
	if len(holders.Nodes) == 0 {
		return withBackupAdvice(w, j, k, reason.New(reason.DataSplit, holders.Why, k))
	}

	// Choose the advice for starting the task on another node.
	if holders.Fenced {
		options = reason.New(reason.HintMoveOnceStopped, k)
	} else if copyAdvice != nil {
		options = copyAdvice
	} else if old, hint := policy.Recovery(w).LiveOldData(j, k, policy.Recovery(w).OldDataOf(j, k)); hint != nil {
		options = reason.New(reason.JoinedBySemicolon, old, hint)
	}
	if !holders.Fenced && copyAdvice == nil && !j.Lifecycle().Global {
		options = reason.New(reason.JoinedBySemicolon, adviseRestore(w, j, k, holders.Nodes[0]), options)
	}

	// Each step prepends its text, so the failover status comes first, then the warning, then the recovery options.
	options = withBackupAdvice(w, j, k, options)
	if warning != nil {
		options = reason.New(reason.JoinedBySemicolon, warning, options)
	}
	if failover := WhyNoFailoverYet(w, j, k); failover != nil {
		options = reason.New(reason.JoinedBySemicolon, failover, options)
	}

	last := lastSeen(w, holders.Nodes)
	if !last.IsMember() {
		return reason.New(reason.DataNodeLeft, holders.Why, options)
	}
	return reason.New(reason.DataNodeUnreachable, holders.Why, last.AbsentSince.UTC().Format(time.RFC3339), options)
}

// lastSeen returns the node that became unreachable most recently. The list must not be empty. Nodes that are no longer members are
// ignored, except for the first node, which is the default.
func lastSeen(w *world.World, nodes []api.NodeID) *world.Node {
	last := w.Node(nodes[0])
	for _, id := range nodes {
		if n := w.Node(id); n.IsMember() && n.AbsentSince.After(last.AbsentSince) {
			last = n
		}
	}
	return last
}

// whyUnfenced warns if the primary of one of the slot's replicated volumes is unreachable and has no lease that would stop its tasks. A
// user who moves the task must then make sure that two instances do not run at once. It returns nil if there is no such primary.
func whyUnfenced(w *world.World, j *record.Job, k record.SlotKey) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		primary := w.PrimaryOf(name)
		if primary == nil || primary.MayBeEmpty && !w.HasData(name) {
			continue
		}

		// No warning is needed if a lease stops the tasks, the primary is reachable, or the data is not replicated.
		if primary.Quorum.Fences() || w.IsReachable(primary) || j.Spec.Copies == 0 && w.ReplicasOf(k) == nil {
			continue
		}
		if n := w.Node(w.NodeOfVolume(primary)); n.IsMember() {
			return reason.New(reason.Unfenced, w.NameOf(n.ID))
		}
	}
	return nil
}

// WhyNoFailoverYet explains, for a slot whose primary is unreachable, when a copy of its data will be promoted or why that will not happen.
// It returns nil if the slot's volumes have no quorum configured, or no undamaged copy on a live node.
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
			return reason.New(reason.LostDuringPrimaryChange)
		}

		// Count the voters that are still members, and how many of them are up.
		up, members := 0, 0
		for _, id := range primary.Quorum.Voters {
			if n := w.Node(id); n.IsMember() {
				members++
				if n.Up() {
					up++
				}
			}
		}

		if need := policy.QuorumSize(len(primary.Quorum.Voters), members, true); up < need {
			return reason.New(reason.TooFewMembers, up, members, need)
		}
		if !slices.ContainsFunc(w.Volumes(name), func(v *record.Volume) bool { return v.IsReplica() && !v.Damaged && w.IsReachable(v) }) {
			return nil
		}
		return cmp.Or(whyAllRefuse(w, k, name), w.Stale, reason.New(reason.FailsOver, time.Duration(primary.Quorum.LeaseTime)))
	}
	return nil
}

// adviseRestore tells the user how to start the slot with data restored from a backup or a disk, while the holder of the original data is
// unreachable.
func adviseRestore(w *world.World, j *record.Job, k record.SlotKey, holder api.NodeID) *reason.Reason {
	advice := reason.New(reason.HintMoveAfterRestore, k)
	if name := successor(w, holderName(w, j, k, holder)); name != "" {
		advice = reason.New(reason.HintMoveToSuccessor, name, k)
	}
	if deployedOn(j) == holder {
		advice = reason.New(reason.DeployThere, advice)
	}
	return advice
}

// withBackupAdvice prepends instructions for restoring a backup to the advice if one of the slot's volumes is gone. The instructions cover
// the first such volume. Otherwise the advice is returned unchanged.
func withBackupAdvice(w *world.World, j *record.Job, k record.SlotKey, advice *reason.Reason) *reason.Reason {
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if policy.Recovery(w).IsGone(name) {
			return reason.New(reason.JoinedBySemicolon, policy.Recovery(w).AdviseBackup(name, "NODE"), advice)
		}
	}
	return advice
}

// successor checks whether an unreachable node has been replaced by a node with the same name. It returns the name if exactly one live node
// has it, and "" otherwise.
//
// A reinstalled host has a new key, so it is a different node even if it has the old name and the old data. Only a user knows whether the
// data is back. Tasks therefore keep waiting for the old node, and their reasons explain how to continue on the new one.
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

// holderName returns the name of the given node, which holds the slot's data. It prefers the name stored in the slot's pin or volume
// records, because those records keep the name after the node is removed.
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

// deployedOn returns the node to which a node.id constraint ties a Compose service. It returns "" if the job has no such constraint or is
// not part of a project.
func deployedOn(j *record.Job) api.NodeID {
	const prefix = "node.id=="
	i := slices.IndexFunc(j.Spec.Constraints, func(c string) bool { return strings.HasPrefix(c, prefix) })
	if i < 0 || j.Spec.Project() == "" {
		return ""
	}
	return api.NodeID(strings.TrimPrefix(j.Spec.Constraints[i], prefix))
}

// whyDeployedElsewhere returns a reason if a Compose service is tied to a node that has left the cluster or has been replaced by a new node
// with the same name. Otherwise it returns nil.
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
		return reason.New(reason.TiedToReplacedNode, w.NameOf(id))
	case !n.IsMember():
		return reason.New(reason.TiedToDepartedNode)
	}
	return nil
}
