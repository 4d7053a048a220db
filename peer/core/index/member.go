package index

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsRemovedNode reports whether a node was removed from the cluster, even if its tombstone has left the table since.
func (x *Index) IsRemovedNode(id api.NodeID) bool {
	if x.ForgottenMembers[id] {
		return true
	}
	member := x.Members[id]
	return member != nil && member.Removed
}

// WriterName returns the name of the node that wrote a stamp, or its short ID if the name is unknown.
func (x *Index) WriterName(s gossip.Stamp) string {
	id := record.WriterID(s)
	if m := x.Members[id]; m != nil && m.Name != "" {
		return m.Name
	}
	return id.Short()
}

func (x *Index) member(id api.NodeID) *record.Member { return x.Members[id] }

// setMember replaces a member's record, or deletes it if given nil. Deleted members are remembered in ForgottenMembers.
func (x *Index) setMember(id api.NodeID, member *record.Member) {
	members := Writable(x.Owned, &x.Members)
	forgotten := Writable(x.Owned, &x.ForgottenMembers)
	if member == nil {
		delete(members, id)
		forgotten[id] = true
		return
	}

	members[id] = member
	delete(forgotten, id)
}
