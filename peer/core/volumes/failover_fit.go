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
func wantedSlots(w *world.World, group record.VolumeGroup) (wanted []record.SlotKey) {
	for _, key := range policy.Replicas(w).FailoverSlots(group) {
		if w.Index.Jobs[key.Job].Wants(key.Slot) {
			wanted = append(wanted, key)
		}
	}
	return wanted
}

// cannotReadAnyJob reports whether the volume has tasks to run and the node is too old to read any of their jobs. Such a node may still ask
// for votes, based on an earlier version of a job.
func cannotReadAnyJob(w *world.World, node *world.Node, volume string) bool {
	group := policy.Replicas(w).CopyGroupOf(volume)
	slots := wantedSlots(w, group)
	for _, key := range slots {
		if w.WhyCannotRead(node, key) == nil {
			return false
		}
	}
	return len(slots) > 0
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
	for _, key := range slots {
		if r := m.host.Refusal(m.index.Jobs[key.Job], key.Slot, now); r != nil {
			all = append(all, r.Reason)
		}
	}
	return all
}

// CanRunTasks reports whether this node accepts new tasks and could run all tasks that use the volumes. The volumes must form one group.
func (m *Manager) CanRunTasks(volumes []string, now time.Time) bool {
	w := m.host.World(now)
	group := policy.Replicas(w).CopyGroupOf(volumes[0])
	slots := wantedSlots(w, group)
	if len(slots) == 0 {
		return false
	}

	self := w.Node(m.self)
	if self.IsEvacuating() || self.Cordoned() {
		return false
	}
	if m.whyBlocked(volumes) != nil {
		return false
	}
	if m.bug == planted.PromotesUnfit { // simulated fault: ignore whether the tasks fit
		return true
	}

	// The tasks must fit both individually and together.
	if len(m.refusals(slots, now)) > 0 {
		return false
	}
	combined, slot := m.index.CombinedJob(slots)
	return m.host.Refusal(combined, slot, now) == nil
}

// checkFit fails if a container blocks the promotion, or if this node could run none of the tasks that use the volumes. A failover
// would then lose the latest writes for nothing. The reason is stored in the copies' records, where users see it.
func (m *Manager) checkFit(volumes []string, now time.Time) error {
	w := m.host.World(now)
	why := m.whyUnfit(w, volumes)

	// A node that sees fewer than half of the members may be cut off, while the primary still writes these records.
	if w.SeesHalfOfMembers() {
		m.noteRefusal(volumes, why, now)
	}

	if why != "" {
		return errors.New(why)
	}
	return nil
}

// whyUnfit explains why this node should not promote its copies of a group's volumes, or returns "".
func (m *Manager) whyUnfit(w *world.World, volumes []string) string {
	group := policy.Replicas(w).CopyGroupOf(volumes[0])
	slots := withoutSidecars(w, wantedSlots(w, group))
	refusals := m.refusals(slots, w.Now)
	if m.bug == planted.PromotesUnfit { // simulated fault: ignore whether the tasks fit
		refusals = nil
	}

	refusesAll := len(slots) > 0 && len(refusals) == len(slots)
	if refusesAll {
		return reason.Cut(refusals[0], maxStatusText)
	}
	return m.whyBlocked(volumes).String()
}

// withoutSidecars filters out the slots that join the network of another job in the list. A sidecar cannot run without that job, so being
// able to run only the sidecar is useless.
func withoutSidecars(w *world.World, slots []record.SlotKey) []record.SlotKey {
	return slices.DeleteFunc(slices.Clone(slots), func(key record.SlotKey) bool {
		owner := w.Index.Jobs[key.Job].Spec.NetworkOf()
		return slices.ContainsFunc(slots, func(other record.SlotKey) bool { return other.Job == owner })
	})
}

// noteRefusal records why this node declines to promote its copies, or clears the explanation if it is "".
func (m *Manager) noteRefusal(volumes []string, explanation string, now time.Time) {
	for _, name := range volumes {
		local := m.OwnRecord(name)
		if !local.IsReplica() || local.Refusal == explanation {
			continue
		}

		// Do not replace one explanation with another, because the numbers in them change constantly.
		if local.Refusal != "" && explanation != "" {
			continue
		}

		next := *local
		next.Refusal = explanation
		next.Stamp = m.writer.Next(local.Stamp)
		m.host.Put(next.Record, now)
	}
}

// Successors returns the live nodes to which the slot and the named volume could fail over, assuming enough votes. The table does not show
// whether their copies are intact.
func Successors(w *world.World, name string, key record.SlotKey) []api.NodeID {
	group := policy.Replicas(w).CopyGroupOf(name)
	if !failsOver(w, group) {
		return nil
	}
	if !slices.Contains(wantedSlots(w, group), key) {
		return nil
	}

	var nodes []api.NodeID
	for _, volume := range w.Volumes(name) {
		if w.Index.HasReplicas(group, volume.Key.Engine) {
			nodes = append(nodes, w.NodesWith(volume)...)
		}
	}

	isUnavailable := func(id api.NodeID) bool { return !w.Node(id).Up() || w.Node(id).IsEvacuating() }
	return slices.DeleteFunc(nodes, isUnavailable)
}

// HasVotes reports whether the quorum would have enough live voters without the excluded node. If failover is set, it checks the majority
// that a failover needs. Otherwise it checks the votes that the primary needs to keep its lease.
func HasVotes(w *world.World, quorum *record.Quorum, excluded api.NodeID, failover bool) bool {
	canVote := func(id api.NodeID) bool { return id != excluded && w.Node(id).Up() }
	got, need := countVotes(w.Index, quorum, canVote, failover || quorum.Unconfirmed)
	return got >= need
}
