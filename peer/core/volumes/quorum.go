package volumes

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// UpdateQuorums advances the quorum of each volume whose primary is this node. Each call takes one step toward forming, confirming,
// changing or dissolving a quorum. It also records the volumes' replication settings. It is called at every tick.
func (m *Manager) UpdateQuorums(w *world.World) {
	m.dropLeftQuorums(w)
	replicated := m.index.ReplicatedVolumes()
	m.saveDemands(w, replicated)

	replicated = m.withGroups(w, replicated)

	// Include the volumes that are no longer replicated, so that their quorums are dissolved.
	names := slices.Clone(replicated)
	for _, primary := range m.withQuorum() {
		names = append(names, primary.Key.Name)
	}
	slices.Sort(names)

	for _, name := range slices.Compact(names) {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if m.engine == "" || !m.manages(w, primary) {
			continue
		}

		failover := slices.Contains(replicated, name) && m.mayFailOver(w, primary) && !m.handingOver(name)
		quorum, confirmed := m.nextQuorum(w, primary, failover)
		if quorum == primary.Quorum {
			continue
		}

		next := *primary
		next.Quorum, next.Stamp = quorum, m.writer.Next(primary.Stamp)
		if confirmed {
			next.Outrank(primary) // the record wins over that of another node which was promoted at the same time
		}
		m.host.Put(next.Record, w.Now)
	}
}

// withGroups extends a list of volumes with all volumes that are replicated together with a local primary in the list. This ensures that a
// volume which has just joined a group gets its quorum before its first copy.
func (m *Manager) withGroups(w *world.World, volumes []string) []string {
	all := slices.Clone(volumes)
	for _, name := range volumes {
		if m.isSource(w, name) && m.bug != planted.JoinsWithoutLease { // only the simulator plants bugs
			all = append(all, policy.Replicas(w).CopyGroupOf(name).Volumes...)
		}
	}
	return all
}

// dropLeftQuorums removes the quorum from the records of old primaries on this node, once no container writes to them. That tells the new
// primary that it need not wait for their leases to expire.
func (m *Manager) dropLeftQuorums(w *world.World) {
	if !m.host.Listing().Complete() {
		return
	}

	var names []string
	for k, v := range m.index.VolumeRecords {
		leftWithQuorum := v.Quorum != nil && !v.Removed && v.WasLeft()
		if leftWithQuorum && m.manages(w, v) && v != record.PrimaryOf(m.index.Volumes[k.Name]) {
			names = append(names, k.Name)
		}
	}

	slices.Sort(names)
	for _, name := range names {
		if m.usesVolume(name) || slices.ContainsFunc(m.index.SlotsMounting(name), m.host.Busy) {
			continue
		}

		next := *m.OwnRecord(name)
		next.Quorum, next.Stamp = nil, m.writer.Next(next.Stamp)
		m.host.Put(next.Record, w.Now)
	}
}

// mayFailOver reports whether a volume's copy may be promoted automatically. That is not allowed if the group should have no copies (they
// go stale), if no task could use a copy, or if a file system is mounted inside the volume (copies lack its data).
//
// It is also not allowed if the nodes with copies are too old, or if only bind mounts write to the volume's directory. The tasks could not
// fail over in these cases, so a lease would only stop them.
func (m *Manager) mayFailOver(w *world.World, primary *record.Volume) bool {
	g := policy.Replicas(w).CopyGroupOf(primary.Key.Name)
	usable := len(g.Slots) == 0 || len(policy.Replicas(w).FailoverSlots(g)) > 0
	return len(primary.Mounts) == 0 && usable && settingsOf(w, g).count > 0 && !awaitsUpgrade(w, g) && !m.onlyBindMountsWrite(primary)
}

// onlyBindMountsWrite reports whether jobs write to the volume's host directory through bind mounts, while no job writes to the volume by
// name.
func (m *Manager) onlyBindMountsWrite(primary *record.Volume) bool {
	if len(primary.Options) == 0 { // most volumes have no directory, and need no search of the jobs
		return false
	}

	found := false
	for _, j := range m.index.Jobs {
		if j.Removed {
			continue
		}
		if j.Spec.WritesVolume(primary.Key.Name) {
			return false
		}
		found = found || containsAnyPath(primary, j.Spec.Data())
	}
	return found
}

// awaitsUpgrade reports whether no job requests the group's copies, and all of them are on nodes with an older version of orch. Those
// versions never promote an unrequested copy, so a lease would only stop the tasks of a partitioned primary.
func awaitsUpgrade(w *world.World, group record.VolumeGroup) bool {
	requestsCopies := func(k record.SlotKey) bool { return w.Index.Jobs[k.Job].Spec.Copies > 0 }
	if slices.ContainsFunc(group.Slots, requestsCopies) {
		return false
	}
	nodes := ReplicaNodes(w, group.Volumes)
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(id api.NodeID) bool {
		n := w.Node(id)
		return n.MovesByVolume || n.Version == "" // the release of a node that was not seen is unknown
	})
}

// nextQuorum returns the next state of a local primary's quorum: the same pointer if nothing changes, or nil for no quorum. Voters change
// through a joint quorum of the old and new sets, as in Raft. If failover is not wanted, the quorum shrinks to this node and is then
// dissolved. The second result reports that a majority has just acknowledged this node's promotion.
func (m *Manager) nextQuorum(w *world.World, primary *record.Volume, wantsFailover bool) (next *record.Quorum, confirmed bool) {
	q, onlySelf := primary.Quorum, []api.NodeID{m.self}
	voters, leaseTime := onlySelf, m.leaseTimeOf(primary)
	if wantsFailover {
		voters = m.votersOf(w, q)
	}

	switch {
	case q == nil && len(voters) > 1: // form the first quorum
		return &record.Quorum{Voters: voters, OldVoters: onlySelf, LeaseTime: leaseTime}, false
	case q == nil || !m.leaseExpiry(w, primary).After(w.Now): // without the lease, a failover may be in progress
		return q, false
	case q.Unconfirmed: // holding the lease proves that a majority knows of the promotion
		return &record.Quorum{Voters: q.Voters, OldVoters: q.OldVoters, LeaseTime: q.LeaseTime}, true
	case q.OldVoters != nil && (!m.grantedUntil(w, primary, q.OldVoters, true).After(w.Now) ||
		!m.grantedUntil(w, primary, q.Voters, true).After(w.Now)):
		// Both the old and the new voters must have seen the joint quorum.
		return q, false
	case q.OpensFailover() && !m.leased(primary.Key.Name):
		// A container without a lease would keep writing after a failover.
		return q, false
	case q.OldVoters != nil && slices.Equal(q.Voters, onlySelf): // only this node is left, so dissolve the quorum
		return nil, false
	case q.OldVoters != nil: // complete the change of voters
		return &record.Quorum{Voters: q.Voters, LeaseTime: q.LeaseTime}, false
	case !slices.Equal(voters, q.Voters) && m.bug == planted.SkipsJointQuorum: // only the simulator plants bugs
		return &record.Quorum{Voters: voters, LeaseTime: q.LeaseTime}, false
	case !slices.Equal(voters, q.Voters): // begin a change of voters
		return &record.Quorum{Voters: voters, OldVoters: q.Voters, LeaseTime: q.LeaseTime}, false
	case leaseTime != q.LeaseTime:
		return &record.Quorum{Voters: q.Voters, LeaseTime: leaseTime}, false
	}
	return q, false
}

// maxVoters limits the voters of a volume. More would only mean more requests.
const maxVoters = 15

// votersOf returns the sorted voters for a volume whose primary is here. It keeps the voters of the current quorum (which may be nil)
// that are still members, and adds the oldest other members up to maxVoters. Nodes too old to grant leases are not added.
func (m *Manager) votersOf(w *world.World, current *record.Quorum) []api.NodeID {
	voters := []api.NodeID{m.self}
	if current != nil { // unreachable voters are kept
		voters = slices.DeleteFunc(slices.Clone(current.Voters), m.index.IsRemovedNode)
	}

	for _, n := range nodesByAge(w) {
		canVote := n.Member && n.Coordinates() && n.CanRead(api.FormatThree)
		if canVote && len(voters) < maxVoters && !slices.Contains(voters, n.ID) {
			voters = append(voters, n.ID)
		}
	}

	slices.Sort(voters)
	return voters
}

// nodesByAge lists the nodes in the order in which they joined.
func nodesByAge(w *world.World) (out []*world.Node) {
	for _, n := range w.Nodes {
		out = append(out, n)
	}
	slices.SortFunc(out, func(a, b *world.Node) int {
		if a.Joined != b.Joined {
			return int(min(max(a.Joined-b.Joined, -1), 1))
		}
		return strings.Compare(string(a.ID), string(b.ID))
	})
	return out
}

// leaseTimeOf returns a volume's lease time, which is the longest FailoverAfter among the jobs that mount it and request copies. Read-only
// jobs count only if all copies exist for their sake. If there is no such job, it returns the current lease time, or two minutes by
// default.
func (m *Manager) leaseTimeOf(primary *record.Volume) (out api.Duration) {
	if primary.Quorum != nil {
		out = primary.Quorum.LeaseTime
	}

	forWriters := primary.Demand != nil && primary.Demand.Count > primary.Demand.ForReaders
	longest := api.Duration(0)
	for _, name := range m.index.JobsMounting(primary.Key.Name) {
		j := m.index.Jobs[name]
		counts := !forWriters || j.Spec.WritesVolume(primary.Key.Name)
		if j.Spec.Copies > 0 && counts {
			longest = max(longest, j.Spec.FailoverAfter)
		}
	}

	return cmp.Or(longest, out, api.Duration(2*time.Minute))
}

// handingOver reports whether a volume is in the last phase of a migration, in which it must have no quorum.
func (m *Manager) handingOver(name string) bool {
	state := m.migrations[name]
	return state != nil && state.handingOver
}

// awaitNoQuorum waits until the quorums of a group's volumes are dissolved, so that no failover can race with their handover. It fails
// after handoverWait.
func (f *volumeFlow) awaitNoQuorum(group record.VolumeGroup) error {
	m := f.m
	hasQuorum := func(name string) bool {
		primary := record.PrimaryOf(m.index.Volumes[name])
		return primary != nil && primary.Quorum != nil
	}

	for until := f.Now.Add(handoverWait); slices.ContainsFunc(group.Volumes, hasQuorum); {
		if !f.Now.Before(until) {
			return errors.New("too few nodes are reachable")
		}
		if err := f.Do(effect.Pause{For: pollPause}); err != nil {
			return err
		}
	}
	return nil
}

// awaitQuorum waits up to quorumWait for the new quorums of a group's volumes to allow failover. Users expect failover to work as soon as
// they see the first copy. A timeout is not an error.
func (f *volumeFlow) awaitQuorum(group record.VolumeGroup) error {
	isForming := func(name string) bool {
		primary := record.PrimaryOf(f.m.index.Volumes[name])
		return primary != nil && primary.Quorum != nil && primary.Quorum.OpensFailover()
	}
	for until := f.Now.Add(quorumWait); slices.ContainsFunc(group.Volumes, isForming) && f.Now.Before(until); {
		if err := f.Do(effect.Pause{For: pollPause}); err != nil {
			return err
		}
	}
	return nil
}
