package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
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

	joined bool // other nodes are known to reach this one
}

// Amendment applies a user's change, such as a drain, to a copy of this node's member record. The change persists across agent
// restarts.
type Amendment func(ms *Membership, m *record.Member, now time.Time) error

// Drain returns the amendment that makes the node give up its tasks and take no new ones.
func Drain(d api.Draining) Amendment {
	return func(ms *Membership, m *record.Member, now time.Time) error {
		if ms.phase.leaving {
			return api.Errorf(api.Invalid, "node %s is already leaving", ms.cfg.Name)
		}
		m.Draining, m.DrainBy = true, time.Time{}
		if t := d.Timeout; t != nil {
			m.DrainBy = now.Add(time.Duration(*t)).Round(0).UTC()
		}
		return nil
	}
}

// Cordon returns the amendment that makes the node take no new tasks.
func Cordon() Amendment {
	return func(_ *Membership, m *record.Member, _ time.Time) error {
		m.Cordoned = true
		return nil
	}
}

// Resume returns the amendment that makes the node accept tasks again. It cancels any drain, cordon or departure.
func Resume() Amendment {
	return func(ms *Membership, m *record.Member, _ time.Time) error {
		ms.phase.leaving = false
		m.Draining = false
		m.DrainBy = time.Time{}
		m.Cordoned = false
		return nil
	}
}

// Label returns the amendment that sets or deletes labels that users give the node.
func Label(change api.LabelChange) Amendment {
	return func(ms *Membership, m *record.Member, _ time.Time) error {
		if err := change.Validate(); err != nil {
			return err
		}

		given := maps.Clone(m.Given)
		if given == nil {
			given = map[string]string{}
		}
		for key, value := range change {
			if value == nil {
				delete(given, key)
			} else {
				given[key] = *value
			}
		}

		if len(given) > api.MaxGivenLabels {
			return api.Errorf(api.Invalid, "node %s would have %d labels (at most %d)", ms.cfg.Name, len(given), api.MaxGivenLabels)
		}
		m.Given, m.Labels = given, ms.machine.labels(given)
		return nil
	}
}

// Amend returns this node's member record with the amendment applied, and reports whether it changed. The caller must write it to the
// table.
func (ms *Membership) Amend(change Amendment, now time.Time) (next *record.Member, changed bool, err error) {
	if err := ms.phase.Ready(); err != nil {
		return nil, false, err
	}

	old := ms.index.Members[ms.cfg.ID]
	if old == nil || old.Removed {
		return nil, false, api.Errorf(api.NotReady, "node %s is not currently a member of the cluster", ms.cfg.Name)
	}

	m := *old
	if err := change(ms, &m, now); err != nil {
		return nil, false, err
	}
	if m.Same(old) {
		return old, false, nil
	}

	m.Stamp = ms.writer.Next(old.Stamp)

	// Skip a version, so that this record wins if a tick writes new usage data before the caller stores it.
	m.Stamp.Minor++
	return &m, true, nil
}

// buildMemberRecord builds this node's member record from its current configuration and usage, preserving the settings that users made. If
// the record is new or has changed, it is applied to the index and returned with true. The caller must add it to the outbox.
func (ms *Membership) buildMemberRecord(now time.Time) (gossip.Record, bool) {
	m := &record.Member{
		ID: ms.cfg.ID, Name: ms.cfg.Name, Address: ms.cfg.Cluster.Address(), Labels: ms.machine.labels(nil),
		OS: ms.cfg.OS, Arch: ms.cfg.Arch, Engine: ms.machine.engine, GPUs: ms.cfg.GPUs,
	}

	old := ms.index.Members[ms.cfg.ID]
	if old == nil || old.Removed {
		m.Stamp.Major = record.NextIncarnation(now.UnixMilli(), old)
		m.Stamp.Minor = 1
	} else {
		m.Draining = old.Draining
		m.DrainBy = old.DrainBy
		m.Cordoned = old.Cordoned
		m.Given = old.Given
		m.OtherMemory = ms.usage.otherMemoryToRecord(old.OtherMemory)
		m.BusyCPUs = ms.usage.busyCPUsToRecord(old.BusyCPUs, now)
		m.Labels = ms.machine.labels(old.Given)
		m.Address = ms.cloneCheck.addressToRecord(old.Address)
		if m.Same(old) {
			return gossip.Record{}, false
		}
		m.Stamp.Major, m.Stamp.Minor = old.Stamp.Major, old.Stamp.Minor+1
	}

	m.Stamp.Writer = string(ms.writer)
	r, err := m.Record(now)
	if err != nil {
		ms.log.WithError(err).Error("cannot write the member record of this node")
		return gossip.Record{}, false
	}

	ms.index.Apply(r, now)
	return r, true
}

// Removal returns the record that removes a member, or nil if the node is not a member. A node that died right after joining may have
// no member record, so a node known only from gossip can be removed too.
func (ms *Membership) Removal(id api.NodeID, now time.Time) (*gossip.Record, error) {
	old := ms.index.Members[id]
	if old == nil && id != ms.cfg.ID {
		if n := ms.peers.nodes(now)[id]; n != nil {
			old = &record.Member{ID: id, Name: n.Name, Labels: map[string]string{}, Stamp: gossip.Stamp{Major: uint64(now.UnixMilli())}}
		}
	}
	if old == nil || old.Removed {
		return nil, nil
	}

	next := *old
	next.Removed, next.Stamp = true, ms.writer.Removal(old.Stamp)
	r, err := next.Record(now)
	return &r, err
}
