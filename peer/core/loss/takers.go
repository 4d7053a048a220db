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

// This file says which nodes may take a task, and settles the fates that do not depend on room.

// seek returns the seeker for t, a task of the lost node.
func (f *forecast) seek(t *task) *seeker {
	s := &seeker{task: t}
	earlier := f.Earlier(t.job, t.Key)
	switch {
	case t.job.Lifecycle().Global:
		s.settle(api.FateEnds, "", reason.New(reason.LossGlobal))
	case t.job.Lifecycle().AtMostOnce:
		s.settle(api.FateEnds, "", reason.New(reason.LossOnce))
	case earlier != nil && earlier.Node != f.lost.ID:
		s.settle(api.FateUnknown, "", reason.New(reason.LossReplaced, f.NameOf(earlier.Node)))
	case t.job.Spec.Frozen():
		s.settle(api.FateDown, api.LackNode, reason.New(reason.LossFrozen, f.NameOf(f.lost.ID)))
	default:
		f.findTakers(s)
	}
	if image := f.missing[t.Key.Job]; image != "" && s.isOpen() {
		s.settle(api.FateDown, api.LackImage, reason.New(reason.LossNoImage, image))
	}
	return s
}

// findTakers sets the takers and the group of s, and settles its fate if it has no taker.
func (f *forecast) findTakers(s *seeker) {
	group := f.GroupOf(s.Key).Slots
	if len(group) > 1 {
		s.group = group[0].String()
	}

	if h := f.BoundNodes(s.job, s.Key); h != nil {
		ids := f.nodesWithData(s, h, group)
		s.takers = f.nodesWhere(func(n *node) bool { return slices.Contains(ids, n.ID) && n.runs(s.job) })
	} else if s.job.Spec.NetworkOf() != "" { // it follows its network owner, whatever its constraints
		s.takers = f.nodesWhere(func(n *node) bool { return n != f.lost && n.runs(s.job) })
	} else {
		s.takers = filter(f.eligibleFor(s.job), func(n *node) bool { return n != f.lost && f.passesGate(s.task, n) })
	}

	why := reason.LossNoPlace
	if len(s.takers) == 0 {
		why = reason.LossNoNode
	}
	s.takers = filter(s.takers, func(n *node) bool { return n.admits(s.task) })
	if len(s.takers) == 0 && s.isOpen() {
		s.settle(api.FateDown, api.LackNode, reason.New(why))
	}
}

// passesGate reports whether t, which no data bind, may start with what n has in its mounts.
func (f *forecast) passesGate(t *task, n *node) bool {
	return len(t.job.Spec.Volumes) == 0 || policy.Gate(f.World, t.job, t.Key, n.ID, policy.Seen{AnonymousLost: true}).Held() == nil
}

// nodesWithData returns the other nodes that have the data of s, which h has now, or would after a failover of the slots of its group. It
// settles the fate of s if there can be no failover.
func (f *forecast) nodesWithData(s *seeker, h *world.Holders, group []record.SlotKey) []api.NodeID {
	if left := filter(h.Nodes, func(id api.NodeID) bool { return id != f.lost.ID && f.Node(id).Up() }); len(left) > 0 {
		return left
	}

	k := cmp.Or(h.DataOf, s.Key)
	names := filter(f.Job(k.Job).Spec.BindingVolumes(k.Slot), func(name string) bool { return f.PrimaryOf(name) != nil && f.HasData(name) })
	var ids []api.NodeID
	agreed := true
	for i, name := range names {
		ids = filter(volumes.Successors(f.World, name, k), func(id api.NodeID) bool { return i == 0 || slices.Contains(ids, id) })
		quorum := f.PrimaryOf(name).Quorum
		agreed = agreed && quorum != nil && volumes.HasVotes(f.World, quorum, f.lost.ID, true)
	}

	switch {
	case len(ids) == 0:
		s.settle(api.FateDown, api.LackCopy, reason.New(reason.LossNoCopy, h.Why))
	case !agreed:
		s.settle(api.FateDown, api.LackQuorum, reason.New(reason.LossNoVotes, k))
	}

	s.failsOver = true
	return filter(ids, func(id api.NodeID) bool { // a node takes over if it may run one task of the group, and the others follow their data
		return slices.ContainsFunc(group, func(k record.SlotKey) bool { return f.WhyMisfit(f.Job(k.Job), f.Node(id)) == nil })
	})
}

// followOwners limits each sidecar to the takers of its network owner, and gives it the owner's fate if that is worse than its own.
func (f *forecast) followOwners() {
	for _, s := range f.seekers {
		owner := f.ownerOf(s)
		if owner == nil || s.fate == api.FateDown || s.fate == api.FateEnds {
			continue
		}
		s.takers = filter(s.takers, func(n *node) bool { return slices.Contains(owner.takers, n) })
		if !owner.isOpen() && owner.fate != api.FateMoves {
			s.settle(owner.fate, cmp.Or(owner.lacks, s.lacks), reason.New(reason.LossNoOwner, owner.Key))
		}
	}
}

// ownerOf returns the seeker whose network s joins, or nil.
func (f *forecast) ownerOf(s *seeker) *seeker {
	if j := f.Job(s.job.Spec.NetworkOf()); j != nil {
		for _, other := range f.seekers {
			if other.Key == j.NetworkSlot(s.Key.Slot) {
				return other
			}
		}
	}
	return nil
}

// doubt names something that s needs on its next node and of which the table does not tell, or returns nil.
func (f *forecast) doubt(s *seeker) *reason.Reason {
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
