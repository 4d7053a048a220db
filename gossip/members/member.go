package members

import (
	"cmp"
	"maps"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/gossip/wire"
)

// TagName is the key of the Serf tag that holds a node's name. Logs show this name in place of the ID.
const TagName = "n"

// Status is the state of one boot of a node according to Serf.
type Status string

// A node that left said so itself. A node that failed stopped answering.
const (
	Alive  Status = "alive"
	Failed Status = "failed"
	Left   Status = "left"
)

// Member is one boot of a node. A node that was restarted appears as two members with the same ID,
// until the earlier boot is forgotten.
type Member struct {
	ID         string // libp2p peer ID of the node
	Boot       string // random ID of this run of the agent
	Started    int64  // Unix ms by the node's own clock; used only to order the boots of one node
	Addr       netip.Addr
	GossipPort int               // TCP and UDP
	PeerPort   int               // TCP, for libp2p
	Versions   wire.Versions     // protocol versions that the node speaks
	Tags       map[string]string // published by the node with SetTags; read-only
	Revision   uint64            // differs whenever the tags of a node do, so that readers can cache what they parse; 0 promises nothing
	Status     Status
	Standing   Standing
	Since      time.Time // when this node saw the current Status first
}

// GossipAddr returns the node's gossip address, for TCP and UDP.
func (m Member) GossipAddr() netip.AddrPort { return netip.AddrPortFrom(m.Addr, uint16(m.GossipPort)) }

// PeerAddr returns the address at which the node accepts libp2p connections.
func (m Member) PeerAddr() netip.AddrPort { return netip.AddrPortFrom(m.Addr, uint16(m.PeerPort)) }

// Equal compares everything except Since and Revision.
func (m Member) Equal(o Member) bool {
	sameBoot := m.ID == o.ID && m.Boot == o.Boot && m.Started == o.Started && m.Versions == o.Versions
	sameAddress := m.Addr == o.Addr && m.GossipPort == o.GossipPort && m.PeerPort == o.PeerPort
	sameState := m.Status == o.Status && m.Standing == o.Standing
	return sameBoot && sameAddress && sameState && maps.Equal(m.Tags, o.Tags)
}

// Newest returns one boot of each node: one that is alive if there is any, and among several the
// one that started last.
func Newest(members []Member) map[string]Member {
	newest := make(map[string]Member, len(members))
	for _, m := range members {
		if have, ok := newest[m.ID]; !ok || compareBoots(m, have) > 0 {
			newest[m.ID] = m
		}
	}
	return newest
}

// compareBoots returns a positive number if boot a is preferred to b: it is alive and b is not, or else it started
// later.
func compareBoots(a, b Member) int {
	if alive := a.Status == Alive; alive != (b.Status == Alive) {
		if alive {
			return 1
		}
		return -1
	}
	return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Boot, b.Boot))
}
