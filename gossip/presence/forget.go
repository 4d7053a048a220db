package presence

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/exitae337/orchestergo/gossip/members"
)

// Absent returns the sorted IDs of the nodes that are not alive and are therefore redialled: those in the peer
// book, and those that Serf has declared failed.
func (m *Membership) Absent() []string {
	all, absent := m.Members(), map[string]bool{}
	m.bookMu.Lock()
	for id := range m.book.peers {
		absent[id] = true
	}
	m.bookMu.Unlock()
	for _, mem := range all {
		if mem.Status == members.Failed {
			absent[mem.ID] = true
		}
	}
	for id := range alive(all) {
		delete(absent, id)
	}
	return slices.Sorted(maps.Keys(absent))
}

// Forget deletes a node from the peer book. Its addresses are still dialled if they are seeds.
func (m *Membership) Forget(id string) {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	if _, ok := m.book.peers[id]; !ok {
		return
	}
	delete(m.book.peers, id)
	m.saveBook()
}

// Remove stops redialling an absent node that is no longer a member, even if its address is a seed, and even after
// a restart. The node can still come back by dialling a member. Remove does not wait for the network.
func (m *Membership) Remove(id string) {
	m.bookMu.Lock()
	if m.book.remove(id) {
		m.saveBook()
	}
	m.bookMu.Unlock()
	for _, mem := range m.Members() {
		if mem.ID != id || mem.Status != members.Failed {
			continue
		}
		m.tasks.Go(func() { // Serf redials failed boots by itself, and blocks here until it has told the others
			if err := m.serf.RemoveFailedNode(serfName(mem.ID, mem.Boot)); err != nil {
				m.log.WithError(err).WithField("node", m.NameOf(id)).Debug("failed to tell all nodes to stop connecting to a removed node")
			}
		})
	}
}

// Recall dials the addresses of removed nodes once, and joins those that answer.
func (m *Membership) Recall(ctx context.Context, addrs []string) {
	known := map[netip.AddrPort]bool{}
	for _, mem := range alive(m.Members()) {
		known[mem.GossipAddr()] = true
	}
	if joined, _ := m.joinAny(ctx, addrs, known); len(joined) > 0 { // most removed nodes are gone for good
		m.refresh()
	}
}
