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

// cannotReadAnyJob reports whether the volume has tasks to run and the node is too old to read any of their jobs. Such a node may still ask
// for votes, based on an earlier version of a job.
func cannotReadAnyJob(w *world.World, n *world.Node, volume string) bool {
	slots := wantedSlots(w, policy.Replicas(w).CopyGroupOf(volume))
	return len(slots) > 0 && !slices.ContainsFunc(slots, func(k record.SlotKey) bool { return w.WhyCannotRead(n, k) == nil })
}

// SetBlocked records, by volume, the running container that prevents this node from promoting its copy.
func (m *Manager) SetBlocked(containers map[string]string) { m.blocked = containers }

// whyBlocked names a container that keeps this node from promoting its copy of one of the volumes, or returns nil.
func (m *Manager) whyBlocked(volumes []string) *reason.Reason {
	for _, name := range volumes {
		if container := m.blocked[name]; container != "" {
			return reason.New(reason.ContainerUses, container, name)
		}
	}
	return nil
}

// refusals returns one explanation for each of the slots that this node would refuse to run.
func (m *Manager) refusals(slots []record.SlotKey, now time.Time) (all []string) {
	for _, k := range slots {
		if r := m.host.Refusal(m.index.Jobs[k.Job], k.Slot, now); r != nil {
			all = append(all, r.Reason)
		}
	}
	return all
}

// CanRunTasks reports whether this node accepts new tasks and could run all tasks that use the volumes. The volumes must form one group.
func (m *Manager) CanRunTasks(volumes []string, now time.Time) bool {
	w := m.host.World(now)
	slots := wantedSlots(w, policy.Replicas(w).CopyGroupOf(volumes[0]))
	if len(slots) == 0 || w.Node(m.self).IsEvacuating() || w.Node(m.self).Cordoned() || m.whyBlocked(volumes) != nil {
		return false
	}

	// The tasks must fit both individually and together.
	j, slot := m.index.CombinedJob(slots)
	// Only the simulator sets planted bugs.
	return m.bug == planted.PromotesUnfit || len(m.refusals(slots, now)) == 0 && m.host.Refusal(j, slot, now) == nil
}

// checkFit fails if a container blocks the promotion, or if this node could run none of the tasks that use the volumes. A failover
// would then lose the latest writes for nothing. The reason is stored in the copies' records, where users see it.
func (m *Manager) checkFit(volumes []string, now time.Time) error {
	w := m.host.World(now)
	slots := withoutSidecars(w, wantedSlots(w, policy.Replicas(w).CopyGroupOf(volumes[0])))
	why := m.whyBlocked(volumes).String()
	// Only the simulator sets planted bugs.
	if all := m.refusals(slots, now); len(all) > 0 && len(all) == len(slots) && m.bug != planted.PromotesUnfit {
		why = reason.Cut(all[0], maxStatusText)
	}

	// A node that sees fewer than half of the members may be cut off itself, while the primary still writes these records.
	if w.SeesHalfOfMembers() {
		m.noteRefusal(volumes, why, now)
	}
	if why != "" {
		return errors.New(why)
	}
	return nil
}

// withoutSidecars filters out the slots that join the network of another job in the list. A sidecar cannot run without that job, so being
// able to run only the sidecar is useless.
func withoutSidecars(w *world.World, slots []record.SlotKey) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(slots), func(k record.SlotKey) bool {
		owner := w.Index.Jobs[k.Job].Spec.NetworkOf()
		return slices.ContainsFunc(slots, func(other record.SlotKey) bool { return other.Job == owner })
	})
}

// noteRefusal records why this node declines to promote its copies, or clears the explanation if it is "". An existing explanation is not
// replaced, because the numbers in it change constantly.
func (m *Manager) noteRefusal(volumes []string, explanation string, now time.Time) {
	for _, name := range volumes {
		if own := m.OwnRecord(name); own.IsReplica() && (own.Refusal == "") != (explanation == "") {
			next := *own
			next.Refusal, next.Stamp = explanation, m.writer.Next(own.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}

// Successors returns the live nodes to which the slot and the named volume could fail over, assuming enough votes. The table does not show
// whether their copies are intact.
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
	return slices.DeleteFunc(nodes, func(id api.NodeID) bool { return !w.Node(id).Up() || w.Node(id).IsEvacuating() })
}

// HasVotes reports whether the quorum would have enough live voters without the excluded node. If failover is set, it checks the majority
// that a failover needs. Otherwise it checks the votes that the primary needs to keep its lease.
func HasVotes(w *world.World, quorum *record.Quorum, excluded api.NodeID, failover bool) bool {
	canVote := func(id api.NodeID) bool { return id != excluded && w.Node(id).Up() }
	got, need := countVotes(w.Index, quorum, canVote, failover || quorum.Unconfirmed)
	return got >= need
}
