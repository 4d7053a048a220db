package status

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// WhyWaits explains why a wanted slot has not been placed. It returns nil if the slot is not wanted or this node knows
// no reason.
func WhyWaits(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	if !w.Wants(job, key.Slot) {
		return nil
	}
	if why := whyAtMostOnce(w, job, key); why != nil {
		return why
	}
	if why := whyDataUnavailable(w, job, key); why != nil {
		return why
	}

	vacancy := w.VacancyOf(key)
	if vacancy == nil {
		return nil
	}
	if why := w.WhySlotStale(job, key); why != nil {
		return why
	}
	return whyVacant(vacancy, w.AssignmentOf(key))
}

// whyVacant explains why no node has taken an unplaced slot, and mentions if its last task was preempted. The last
// assignment may be nil.
func whyVacant(vacancy *world.Vacancy, attempt *record.Assignment) *reason.Reason {
	// Capacity is being freed. Put that first, because a reason code describes the first part of the text.
	if vacancy.FreeingCapacity {
		return reason.Stored(reason.Join(vacancy.Why, whyPreempted(attempt)), reason.KindAwaitsRoom)
	}
	return reason.FromText(reason.Join(whyPreempted(attempt), vacancy.Why))
}

// whyPreempted returns the recorded reason if the assignment was preempted by another task, or "" otherwise. The
// assignment may be nil.
func whyPreempted(attempt *record.Assignment) string {
	if attempt == nil || !attempt.Preempted() {
		return ""
	}
	return attempt.Reason
}

// AuctionID returns the id of the last auction in which this node failed to place the slot, or "" if there is none.
func AuctionID(w *world.World, key record.SlotKey) string {
	if vacancy := w.VacancyOf(key); vacancy != nil {
		return vacancy.AuctionID
	}
	return ""
}

// whyAtMostOnce returns a reason if the at-most-once guarantee keeps a slot from running, or nil.
func whyAtMostOnce(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	if !job.Lifecycle().AtMostOnce {
		return nil
	}

	attempt := w.AssignmentOf(key)
	switch w.Condition(job, key) {
	case world.Unserved:
		return whyAwarderUnavailable(w, job)
	case world.Undecided:
		if attempt.State == record.Awarded {
			return reason.New(reason.AwardUnanswered, w.NameOf(attempt.Owner()))
		}
	case world.Spent:
		// If the only attempt never finished, it was lost with its node.
		if attempt.State == api.Running {
			return reason.New(reason.RanOnce, w.NameOf(attempt.Owner()), key.Job)
		}
		if !attempt.State.Final() {
			return reason.New(reason.MayHaveRun, w.NameOf(attempt.Owner()), key.Job)
		}
	}
	return nil
}

// whyAwarderUnavailable returns a reason if the awarder of an at-most-once job has left or is unreachable, or nil.
// The awarder is the only node that may assign the job's tasks.
func whyAwarderUnavailable(w *world.World, job *record.Job) *reason.Reason {
	if !w.AwarderRemains(job) {
		return reason.New(reason.AwarderLeft)
	}

	id := job.Awarder.Node
	awarder := w.Node(id)
	if !awarder.IsAwarderOf(job) {
		return reason.New(reason.AwarderUnreachable, awarder.NameOr(id.Short()))
	}
	return nil
}

// whyDataUnavailable returns a reason if the slot is waiting for a secret, a volume copy or a particular node, or nil.
// Where possible, the reason tells the user how to start the task elsewhere.
func whyDataUnavailable(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	if why := w.WhyNoSecret(job); why != nil {
		return why
	}
	if why := policy.Replicas(w).WhyNoReplica(job, key); why != nil {
		return why
	}

	holders := w.Holders(job, key)
	if holders == nil {
		// No data ties the slot to a node, but a constraint may.
		return whyDeployedElsewhere(w, job)
	}
	if w.AnyUp(holders) {
		return nil
	}

	// A slot that is waiting for another task or for a former primary gets no recovery advice.
	awaitsOldPrimary := holders.Why.Is(reason.OldPrimaryMayWrite) || holders.Why.Is(reason.OldPrimaryStops)
	if holders.Sidecar || awaitsOldPrimary {
		return holders.Why
	}

	// The advice must refer to the slot that owns the data.
	dataJob, dataKey := dataOwner(w, job, key, holders)
	if why := policy.Recovery(w).WhyAwaits(dataJob, dataKey); why != nil {
		return why
	}
	return whyHoldersUnavailable(w, dataJob, dataKey, holders)
}

// whyHoldersUnavailable explains that the slot is waiting for the unavailable nodes that hold its data, and lists the
// user's recovery options.
func whyHoldersUnavailable(w *world.World, job *record.Job, key record.SlotKey, holders *world.Holders) *reason.Reason {
	if holders.Why.Is(reason.OnlyReplicas) {
		if advice := adviseUsingCopy(w, job, key); advice != nil {
			return joinReasons(holders.Why, advice)
		}
	}
	if len(holders.Nodes) == 0 {
		return describeSplitData(w, job, key, holders)
	}

	failover := WhyNoFailoverYet(w, job, key)
	warning := whyUnfenced(w, job, key)
	options := withBackupAdvice(w, job, key, adviseMove(w, job, key, holders))
	details := joinReasons(failover, joinReasons(warning, options))

	node := lastSeen(w, holders.Nodes)
	if !node.IsMember() {
		return reason.New(reason.DataNodeLeft, holders.Why, details)
	}
	since := node.AbsentSince.UTC().Format(time.RFC3339)
	return reason.New(reason.DataNodeUnreachable, holders.Why, since, details)
}

// describeSplitData explains that no single node has all of the slot's data, and adds a warning or backup advice.
func describeSplitData(w *world.World, job *record.Job, key record.SlotKey, holders *world.Holders) *reason.Reason {
	split := reason.New(reason.DataSplit, holders.Why, key)
	if warning := whyUnfenced(w, job, key); warning != nil {
		return joinReasons(split, warning)
	}
	return withBackupAdvice(w, job, key, split)
}

// adviseMove tells the user how to start the slot on another node while its holders are unavailable.
func adviseMove(w *world.World, job *record.Job, key record.SlotKey, holders *world.Holders) *reason.Reason {
	if holders.Fenced {
		return reason.New(reason.HintMoveOnceStopped, key)
	}
	if advice := adviseUsingCopy(w, job, key); advice != nil {
		return advice
	}

	lastResort := adviseOldOrNoData(w, job, key)
	if job.Lifecycle().Global {
		return lastResort
	}
	restore := adviseRestore(w, job, key, holders.Nodes[0])
	return joinReasons(restore, lastResort)
}

// adviseUsingCopy tells the user how to start the slot on a copy of its data, or why that copy cannot be used.
// It returns nil if there is no copy.
func adviseUsingCopy(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	recovery := policy.Recovery(w)
	advice := recovery.AdviseReplica(key)
	if advice == nil {
		return nil
	}
	return joinReasons(advice, recovery.AdviseEmpty(job, key))
}

// adviseOldOrNoData tells the user how to start the slot with older data on a live node, or else without its data.
func adviseOldOrNoData(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	recovery := policy.Recovery(w)
	oldData := recovery.OldDataOf(job, key)
	if location, hint := recovery.LiveOldData(job, key, oldData); hint != nil {
		return reason.New(reason.JoinedBySemicolon, location, hint)
	}
	return reason.New(reason.HintMoveWithoutData, key)
}

// joinReasons joins two reasons with a semicolon. If one is nil, it returns the other.
func joinReasons(first, second *reason.Reason) *reason.Reason {
	if first == nil {
		return second
	}
	if second == nil {
		return first
	}
	return reason.New(reason.JoinedBySemicolon, first, second)
}

// lastSeen returns the node that became unreachable most recently. The list must not be empty. Nodes that are no longer
// members are ignored, except for the first node, which is the default.
func lastSeen(w *world.World, nodes []api.NodeID) *world.Node {
	last := w.Node(nodes[0])
	for _, id := range nodes {
		if node := w.Node(id); node.IsMember() && node.AbsentSince.After(last.AbsentSince) {
			last = node
		}
	}
	return last
}

// whyUnfenced warns if the primary of one of the slot's replicated volumes is unreachable and has no lease that would
// stop its tasks. A user who moves the task must then make sure that two instances do not run at once. It returns nil
// if there is no such primary.
func whyUnfenced(w *world.World, job *record.Job, key record.SlotKey) *reason.Reason {
	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		primary := w.PrimaryOf(name)
		if primary == nil || !w.HasData(name) {
			continue
		}
		if primary.Quorum.Fences() {
			continue // a lease stops the tasks
		}
		if w.IsReachable(primary) {
			continue
		}
		if job.Spec.Copies == 0 && w.ReplicasOf(key) == nil {
			continue // the data is not replicated
		}

		node := w.Node(w.NodeOfVolume(primary))
		if node.IsMember() {
			return reason.New(reason.Unfenced, w.NameOf(node.ID))
		}
	}
	return nil
}

// adviseRestore tells the user how to start the slot with data restored from a backup or a disk, while the holder of
// the original data is unreachable.
func adviseRestore(w *world.World, job *record.Job, key record.SlotKey, holder api.NodeID) *reason.Reason {
	advice := reason.New(reason.HintMoveAfterRestore, key)
	if name := successor(w, holderName(w, job, key, holder)); name != "" {
		advice = reason.New(reason.HintMoveToSuccessor, name, key)
	}
	if deployedOn(job) == holder {
		advice = reason.New(reason.DeployThere, advice)
	}
	return advice
}

// withBackupAdvice prepends instructions for restoring a backup to the advice if one of the slot's volumes is gone. The
// instructions cover the first such volume. Otherwise the advice is returned unchanged.
func withBackupAdvice(w *world.World, job *record.Job, key record.SlotKey, advice *reason.Reason) *reason.Reason {
	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		if policy.Recovery(w).IsGone(name) {
			return reason.New(reason.JoinedBySemicolon, policy.Recovery(w).AdviseBackup(name, "NODE"), advice)
		}
	}
	return advice
}

// successor checks whether an unreachable node has been replaced by a node with the same name. It returns the name if
// exactly one live node has it, and "" otherwise.
//
// A reinstalled host has a new key, so it is a different node even if it has the old name and the old data. Only a user
// knows whether the data is back. Tasks therefore keep waiting for the old node, and their reasons explain how to
// continue on the new one.
func successor(w *world.World, name string) string {
	count := 0
	for _, node := range w.Nodes {
		if node.Up() && node.Name == name {
			count++
		}
	}
	if count != 1 {
		return ""
	}
	return name
}

// holderName returns the name of the given node, which holds the slot's data. It prefers the name stored in the slot's
// pin or volume records, because those records keep the name after the node is removed.
func holderName(w *world.World, job *record.Job, key record.SlotKey, id api.NodeID) string {
	pin := w.Pin(job, key)
	if pin != nil && pin.Node == id && pin.NodeName != "" {
		return pin.NodeName
	}

	for _, name := range job.Spec.BindingVolumes(key.Slot) {
		primary := w.PrimaryFor(job, key, name)
		if primary != nil && primary.Node == id && primary.NodeName != "" {
			return primary.NodeName
		}
	}
	return w.NameOf(id)
}

// deployedOn returns the node to which a node.id constraint ties a Compose service. It returns "" if the job has no
// such constraint or is not part of a project.
func deployedOn(job *record.Job) api.NodeID {
	if job.Spec.Project() == "" {
		return ""
	}

	for _, constraint := range job.Spec.Constraints {
		if id, ok := strings.CutPrefix(constraint, "node.id=="); ok {
			return api.NodeID(id)
		}
	}
	return ""
}

// whyDeployedElsewhere returns a reason if a Compose service is tied to a node that has left the cluster or has been
// replaced by a new node with the same name. Otherwise it returns nil.
func whyDeployedElsewhere(w *world.World, job *record.Job) *reason.Reason {
	id := deployedOn(job)
	if id == "" {
		return nil
	}

	node := w.Node(id)
	if node.Up() {
		return nil
	}

	name := w.NameOf(id)
	if successor(w, name) != "" {
		return reason.New(reason.TiedToReplacedNode, name)
	}
	if !node.IsMember() {
		return reason.New(reason.TiedToDepartedNode)
	}
	return nil
}
