package volumes

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// wantedSlots lists the slots of a volume group that are to run after a failover.
func wantedSlots(w *world.World, g record.VolumeGroup) []record.SlotKey {
	return slices.DeleteFunc(policy.Replicas(w).FailoverSlots(g), func(k record.SlotKey) bool { return !w.Index.Jobs[k.Job].Wants(k.Slot) })
}

// cannotReadAnyJob reports whether the volume has tasks to run and n is too old to read any of their jobs. Such a node may still ask for
// votes, based on an earlier version of a job.
func cannotReadAnyJob(w *world.World, n *world.Node, volume string) bool {
	slots := wantedSlots(w, policy.Replicas(w).CopyGroupOf(volume))
	return len(slots) > 0 && !slices.ContainsFunc(slots, func(k record.SlotKey) bool { return w.WhyCannotRead(n, k) == nil })
}

// SetBlocked says, by volume, which running containers keep this node from promoting its replicas.
func (m *Manager) SetBlocked(by map[string]string) { m.blocked = by }

// whyBlocked names a container that keeps this node from promoting its replica of one of the volumes, or returns nil.
func (m *Manager) whyBlocked(volumes []string) *reason.Reason {
	for _, name := range volumes {
		if container := m.blocked[name]; container != "" {
			return reason.New(reason.ContainerUses, container, name)
		}
	}
	return nil
}

// refusals lists this node's reasons not to bid for the slots, one for each that it would refuse.
func (m *Manager) refusals(slots []record.SlotKey, now time.Time) (all []string) {
	for _, k := range slots {
		if r := m.host.Refusal(m.index.Jobs[k.Job], k.Slot, now); r != nil {
			all = append(all, r.Reason)
		}
	}
	return all
}

// HasRoom reports whether this node takes new tasks, and would bid for all that use the volumes, which form one volume group.
func (m *Manager) HasRoom(volumes []string, now time.Time) bool {
	w := m.host.World(now)
	slots := wantedSlots(w, policy.Replicas(w).CopyGroupOf(volumes[0]))
	if len(slots) == 0 || w.Node(m.self).Moving() || w.Node(m.self).Cordoned() || m.whyBlocked(volumes) != nil {
		return false
	}

	j, slot := m.index.CombinedJob(slots)
	return m.bug == planted.PromotesUnfit || len(m.refusals(slots, now)) == 0 && m.host.Refusal(j, slot, now) == nil
}

// checkFit fails if a container blocks the promotion, or if this node could run none of the tasks that use the volumes. A failover
// would then lose the latest writes for nothing. The reason is stored in the replicas' records, where users see it.
func (m *Manager) checkFit(volumes []string, now time.Time) error {
	w := m.host.World(now)
	slots := withoutSidecars(w, wantedSlots(w, policy.Replicas(w).CopyGroupOf(volumes[0])))
	why := m.whyBlocked(volumes).String()
	if all := m.refusals(slots, now); len(all) > 0 && len(all) == len(slots) && m.bug != planted.PromotesUnfit {
		why = reason.Cut(all[0], maxStatusText)
	}

	if w.SeesHalf() { // else it is this node that is away, and the primary may be writing these records
		m.noteRefusal(volumes, why, now)
	}
	if why != "" {
		return errors.New(why)
	}
	return nil
}

// withoutSidecars returns the slots, except for those that use the network of another one of them. A node that can run only a sidecar
// can run nothing.
func withoutSidecars(w *world.World, slots []record.SlotKey) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(slots), func(k record.SlotKey) bool {
		owner := w.Index.Jobs[k.Job].Spec.NetworkOf()
		return slices.ContainsFunc(slots, func(other record.SlotKey) bool { return other.Job == owner })
	})
}

// noteRefusal sets or clears the Refusal of this node's replicas. The first text stays, since its figures keep changing.
func (m *Manager) noteRefusal(volumes []string, why string, now time.Time) {
	for _, name := range volumes {
		if own := m.OwnRecord(name); own.IsReplica() && (own.Refusal == "") != (why == "") {
			next := *own
			next.Refusal, next.Stamp = why, m.writer.Next(own.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}

// Successors returns the live nodes whose replicas could replace the primary of the named volume for slot k, given the votes. The table
// does not tell whether these replicas are whole.
func Successors(w *world.World, name string, k record.SlotKey) (nodes []api.NodeID) {
	g := policy.Replicas(w).CopyGroupOf(name)
	if !failsOver(w, g) || !slices.Contains(wantedSlots(w, g), k) {
		return nil
	}

	for _, v := range w.Volumes(name) {
		if w.Index.HasReplicas(g, v.Key.Engine) {
			nodes = append(nodes, w.NodesWith(v)...)
		}
	}
	return slices.DeleteFunc(nodes, func(id api.NodeID) bool { return !w.Node(id).Up() || w.Node(id).Moving() })
}

// HasVotes reports whether the live voters of q other than the node without are enough for a failover, or else for the primary's lease.
func HasVotes(w *world.World, q *record.Quorum, without api.NodeID, failover bool) bool {
	votes := func(id api.NodeID) bool { return id != without && w.Node(id).Up() }
	got, need := countVotes(w.Index, q, votes, failover || q.Unconfirmed)
	return got >= need
}
