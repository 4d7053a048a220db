package presence

import (
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// SetBanned replaces the set of banned nodes, and closes all connections with those that are new in it. A banned node counts as having
// left, even while Serf hears from it. If this node is in the set, it has no connections, and dials nobody. The caller must not change
// the set afterward.
func (m *Membership) SetBanned(ids map[string]bool) {
	m.mu.Lock()
	before := m.banned
	changed := !maps.Equal(before, ids)
	if changed {
		m.banned = ids
		m.version++
	}
	m.mu.Unlock()
	if !changed {
		return
	}

	m.refresh()
	wakeUp(m.serfChanged)
	m.disconnect(func(id string) bool { return ids[id] && !before[id] || ids[m.cfg.ID] })
}

// IsBanned reports whether a node is in the set of [Membership.SetBanned].
func (m *Membership) IsBanned(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.banned[id]
}

// Refuses reports whether this boot must carry no data for a node, because one of the two is banned, or this boot is a clone.
func (m *Membership) Refuses(node peer.ID) bool {
	return m.IsClone() || m.IsBanned(m.cfg.ID) || m.IsBanned(node.String())
}

// disconnect closes the main and data connections with the matching nodes. It does not wait for the network.
func (m *Membership) disconnect(matches func(id string) bool) {
	if m.cfg.Host == nil {
		return
	}

	data := m.dataConns()
	for _, conn := range slices.Concat(m.cfg.Host.Network().Conns(), slices.Collect(maps.Keys(data))) {
		node, isData := data[conn]
		if !isData {
			node = conn.RemotePeer()
		}
		if matches(node.String()) {
			go func() { _ = conn.Close() }() // the error is that it is closed already
		}
	}
}
