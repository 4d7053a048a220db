package loss

import (
	"cmp"
	"net/netip"
	"path"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file finds the candidate nodes for a displaced task, and decides the outcomes that do not depend on capacity.

// displace starts the forecast for one task of the lost node. It decides the outcome right away if the task would not be rescheduled, is in
// the middle of being replaced, or would lose its image. Otherwise it finds the nodes that could run the task.
func (f *forecast) displace(t *task) *displacedTask {
	s := &displacedTask{task: t}
	earlier := f.Earlier(t.job, t.Key)
	switch {
	case t.job.Lifecycle().Global:
		s.setOutcome(api.FateEnds, "", reason.New(reason.LossGlobal))
	case t.job.Lifecycle().AtMostOnce:
		s.setOutcome(api.FateEnds, "", reason.New(reason.LossAtMostOnce))
	case earlier != nil && earlier.Node != f.lost.ID:
		s.setOutcome(api.FateUnknown, "", reason.New(reason.LossReplaced, f.NameOf(earlier.Node)))
	case t.job.Spec.Frozen():
		s.setOutcome(api.FateDown, api.LackNode, reason.New(reason.LossFrozen, f.NameOf(f.lost.ID)))
	default:
		f.findCandidates(s)
	}

	if image := f.missing[t.Key.Job]; image != "" && s.isUndecided() {
		s.setOutcome(api.FateDown, api.LackImage, reason.New(reason.LossNoImage, image))
	}
	return s
}

// findCandidates finds the nodes that could run a displaced task, ignoring capacity, and records the group of tasks that it must stay with.
// If no node qualifies, the task is marked as down.
func (f *forecast) findCandidates(s *displacedTask) {
	group := f.GroupOf(s.Key).Slots
	if len(group) > 1 {
		s.group = group[0].String()
	}

	if holders := f.BoundNodes(s.job, s.Key); holders != nil {
		ids := f.nodesWithData(s, holders, group)
		s.takers = f.nodesWhere(func(n *node) bool { return slices.Contains(ids, n.ID) && n.canRun(s.job) })
	} else if s.job.Spec.NetworkOf() != "" { // a sidecar follows its network owner, regardless of its own constraints
		s.takers = f.nodesWhere(func(n *node) bool { return n != f.lost && n.canRun(s.job) })
	} else {
		s.takers = filter(f.eligibleFor(s.job), func(n *node) bool { return n != f.lost && f.passesGate(s.task, n) })
	}

	// Apply host ports and per-node limits last, so that the reason shows whether they were the obstacle.
	why := reason.LossPortOrLimit
	if len(s.takers) == 0 {
		why = reason.LossNoNode
	}
	s.takers = filter(s.takers, func(n *node) bool { return n.admits(s.task) })
	if len(s.takers) == 0 && s.isUndecided() {
		s.setOutcome(api.FateDown, api.LackNode, reason.New(why))
	}
}

// passesGate reports whether the data safety checks would let the task start with the volumes that exist on the node. It is meant for tasks
// that are not tied to a node by their data.
func (f *forecast) passesGate(t *task, n *node) bool {
	return len(t.job.Spec.Volumes) == 0 ||
		policy.Gate(f.World, t.job, t.Key, n.ID, policy.EngineFindings{AnonymousLost: true}).FirstBlocking() == nil
}

// nodesWithData returns the surviving nodes that could run a displaced task with its data. If none of the current holders survives, it
// returns the nodes to which the task's volume group could fail over. It marks the task as down if a failover lacks a copy or a quorum.
func (f *forecast) nodesWithData(s *displacedTask, holders *world.Holders, group []record.SlotKey) []api.NodeID {
	if survivors := filter(holders.Nodes, func(id api.NodeID) bool { return id != f.lost.ID && f.Node(id).Up() }); len(survivors) > 0 {
		return survivors
	}

	// A failover needs a node with a copy of every volume that has data, and enough votes for each volume.
	k := cmp.Or(holders.DataOf, s.Key)
	names := filter(f.Job(k.Job).Spec.BindingVolumes(k.Slot), func(name string) bool { return f.PrimaryOf(name) != nil && f.HasData(name) })
	var ids []api.NodeID
	hasQuorum := true
	for i, name := range names {
		ids = filter(volumes.Successors(f.World, name, k), func(id api.NodeID) bool { return i == 0 || slices.Contains(ids, id) })
		quorum := f.PrimaryOf(name).Quorum
		hasQuorum = hasQuorum && quorum != nil && volumes.HasVotes(f.World, quorum, f.lost.ID, true)
	}

	switch {
	case len(ids) == 0:
		s.setOutcome(api.FateDown, api.LackCopy, reason.New(reason.LossNoCopy, holders.Why))
	case !hasQuorum:
		s.setOutcome(api.FateDown, api.LackQuorum, reason.New(reason.LossNoVotes, k))
	}

	s.failsOver = true

	// A node can take over if it may run any one task of the group. The other tasks follow their data.
	return filter(ids, func(id api.NodeID) bool {
		return slices.ContainsFunc(group, func(k record.SlotKey) bool { return f.WhyConstraintUnmet(f.Job(k.Job), f.Node(id)) == nil })
	})
}

// followOwners ties each displaced sidecar to its network owner, the task whose network it joins. The sidecar is restricted to the owner's
// candidate nodes, and inherits the owner's outcome if that outcome is worse.
func (f *forecast) followOwners() {
	for _, s := range f.seekers {
		owner := f.ownerOf(s)
		if owner == nil || s.fate == api.FateDown || s.fate == api.FateEnds {
			continue
		}

		s.takers = filter(s.takers, func(n *node) bool { return slices.Contains(owner.takers, n) })
		if !owner.isUndecided() && owner.fate != api.FateMoves {
			s.setOutcome(owner.fate, cmp.Or(owner.lacks, s.lacks), reason.New(reason.LossNoOwner, owner.Key))
		}
	}
}

// ownerOf returns the displaced task whose network the given sidecar joins, or nil if there is none.
func (f *forecast) ownerOf(s *displacedTask) *displacedTask {
	if j := f.Job(s.job.Spec.NetworkOf()); j != nil {
		for _, other := range f.seekers {
			if other.Key == j.NetworkSlot(s.Key.Slot) {
				return other
			}
		}
	}
	return nil
}

// whyUncertain explains why it is uncertain that the task would work on another node, or returns nil. The table cannot show whether a copy
// with replication errors is usable, or whether another node has a required host path, IP address or device.
func (f *forecast) whyUncertain(s *displacedTask) *reason.Reason {
	spec := &s.job.Spec
	for _, name := range spec.BindingVolumes(s.Key.Slot) {
		if fault := policy.Replicas(f.World).ReplicationError(name); fault != "" && s.failsOver {
			return reason.New(reason.LossCopyFails, name, fault)
		}
	}

	for _, v := range spec.Volumes {
		if path.IsAbs(v.Source) {
			return reason.New(reason.LossNeedsLocal, v.Source)
		}
	}

	for _, p := range spec.HostPorts() {
		if ip, err := netip.ParseAddr(p.HostIP); err == nil && ip.IsGlobalUnicast() {
			return reason.New(reason.LossNeedsLocal, "the address "+p.HostIP)
		}
	}

	if len(spec.Devices) > 0 {
		return reason.New(reason.LossNeedsLocal, spec.Devices[0].Source)
	}
	return nil
}
