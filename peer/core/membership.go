package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Membership owns this node's member record, and decides when the node may begin to act.
type Membership struct {
	*basis
	table       *Table
	machine     *Machine
	phase       *Phase
	usage       *Usage
	peers       *Peers
	cloneCheck  *CloneCheck
	engineCheck *EngineCheck

	joined    bool // other nodes are known to reach this one
	wasBanned bool // this node has not synced since it was banned
}

// Amendment applies a user's change, such as a drain, to a copy of this node's member record. The change persists across
// agent restarts.
type Amendment func(ms *Membership, m *record.Member, now time.Time) error

// Drain returns the amendment that makes the node give up its tasks and take no new ones.
func Drain(d api.Draining) Amendment {
	return func(ms *Membership, member *record.Member, now time.Time) error {
		if ms.phase.leaving {
			return api.Errorf(api.Invalid, "node %s is already leaving", ms.cfg.Name)
		}

		member.Draining = true
		member.DrainDeadline = time.Time{}
		if d.Timeout != nil {
			deadline := now.Add(time.Duration(*d.Timeout))
			member.DrainDeadline = deadline.Round(0).UTC() // without the monotonic reading
		}
		return nil
	}
}

// Cordon returns the amendment that makes the node take no new tasks.
func Cordon() Amendment {
	return func(_ *Membership, member *record.Member, _ time.Time) error {
		member.Cordoned = true
		return nil
	}
}

// Resume returns the amendment that makes the node accept tasks again. It cancels any drain, cordon or departure.
func Resume() Amendment {
	return func(ms *Membership, member *record.Member, _ time.Time) error {
		ms.phase.leaving = false
		member.Draining = false
		member.DrainDeadline = time.Time{}
		member.Cordoned = false
		return nil
	}
}

// Label returns the amendment that sets or deletes labels that users give the node.
func Label(change api.LabelChange) Amendment {
	return func(ms *Membership, member *record.Member, _ time.Time) error {
		if err := change.Validate(); err != nil {
			return err
		}

		userLabels := map[string]string{}
		maps.Copy(userLabels, member.UserLabels)
		for key, value := range change {
			if value == nil {
				delete(userLabels, key)
			} else {
				userLabels[key] = *value
			}
		}

		if len(userLabels) > api.MaxGivenLabels {
			return api.Errorf(api.Invalid, "node %s would have %d labels (at most %d)", ms.cfg.Name, len(userLabels), api.MaxGivenLabels)
		}
		member.UserLabels = userLabels
		member.Labels = ms.machine.labels(userLabels)
		return nil
	}
}

// Amend returns this node's member record with the amendment applied, and reports whether it changed. The caller must
// write it to the table.
func (ms *Membership) Amend(change Amendment, now time.Time) (next *record.Member, changed bool, err error) {
	if err := ms.phase.CheckReady(); err != nil {
		return nil, false, err
	}

	old := ms.index.Members[ms.cfg.ID]
	if old == nil || old.Removed {
		return nil, false, api.Errorf(api.NotReady, "node %s is not currently a member of the cluster", ms.cfg.Name)
	}

	member := *old
	if err := change(ms, &member, now); err != nil {
		return nil, false, err
	}
	if member.SameContent(old) {
		return old, false, nil
	}

	member.Stamp = ms.writer.NextStamp(old.Stamp)

	// Skip a version, so that this record wins if a tick writes new usage data before the caller stores it.
	member.Stamp.Minor++
	return &member, true, nil
}

// buildMemberRecord builds this node's member record from its current configuration and usage. If the record is new or has
// changed, it is applied to the index and returned with true. The caller must add it to the outbox.
func (ms *Membership) buildMemberRecord(now time.Time) (gossip.Record, bool) {
	member := &record.Member{
		ID:      ms.cfg.ID,
		Name:    ms.cfg.Name,
		Address: ms.cfg.Cluster.Address(),
		Labels:  ms.machine.labels(nil),
		OS:      ms.cfg.OS,
		Arch:    ms.cfg.Arch,
		SELinux: ms.cfg.SELinux,
		Engine:  ms.machine.engine,
		GPUs:    ms.cfg.GPUs,

		Protocol: wire.MaxVersion,
	}

	old := ms.index.Members[ms.cfg.ID]
	member.NoTaskNetwork = ms.machine.noTaskNetworkToRecord(old)
	if isCurrentMember(old) {
		ms.carryOver(member, old, now)
		if member.SameContent(old) {
			return gossip.Record{}, false
		}
		member.Stamp = gossip.Stamp{Major: old.Stamp.Major, Minor: old.Stamp.Minor + 1, Writer: string(ms.writer)}
	} else {
		incarnation := record.NextIncarnation(now.UnixMilli(), old)
		member.Stamp = gossip.Stamp{Major: incarnation, Minor: 1, Writer: string(ms.writer)}
	}

	encoded, err := member.Record(now)
	if err != nil {
		ms.log.WithError(err).Error("failed to update this node's entry in the cluster state")
		return gossip.Record{}, false
	}

	ms.index.Apply(encoded, now)
	return encoded, true
}

// carryOver fills in the fields of this node's member record that depend on its previous record.
func (ms *Membership) carryOver(member, old *record.Member, now time.Time) {
	// Preserve the settings that users made.
	member.Draining = old.Draining
	member.DrainDeadline = old.DrainDeadline
	member.Cordoned = old.Cordoned
	member.UserLabels = old.UserLabels
	member.Labels = ms.machine.labels(old.UserLabels)

	member.OtherMemory = ms.usage.otherMemoryToRecord(old.OtherMemory)
	member.BusyCPUs = ms.usage.busyCPUsToRecord(old.BusyCPUs, now)
	member.Address = ms.cloneCheck.addressToRecord(old.Address)
}

// RemovalRecord returns the record that removes a member, or nil if the node is not a member.
func (ms *Membership) RemovalRecord(id api.NodeID, now time.Time) (*gossip.Record, error) {
	member := ms.index.Members[id]
	if member == nil && id != ms.cfg.ID {
		// A node that died right after joining may have no member record.
		member = ms.memberFromGossip(id, now)
	}
	if !isCurrentMember(member) {
		return nil, nil
	}

	encoded, err := ms.tombstoneOf(member).Record(now)
	return &encoded, err
}

func (ms *Membership) tombstoneOf(member *record.Member) *record.Member {
	tombstone := *member
	tombstone.Removed = true
	tombstone.Stamp = ms.writer.RemovalStamp(member.Stamp)
	return &tombstone
}

// memberFromGossip builds a minimal member record for a node that is known from gossip. It returns nil for an unknown node.
func (ms *Membership) memberFromGossip(id api.NodeID, now time.Time) *record.Member {
	node := ms.peers.nodes(now)[id]
	if node == nil {
		return nil
	}
	return &record.Member{
		ID:     id,
		Name:   node.Name,
		Labels: map[string]string{},
		Stamp:  gossip.Stamp{Major: uint64(now.UnixMilli())},
	}
}
