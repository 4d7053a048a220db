package record

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// Member is what a node says about itself in the table. It stays for as long as the node is a
// member, alive or not.
type Member struct {
	Name    string            `json:"name"`
	Address string            `json:"address"` // host:port of its gossip
	Labels  map[string]string `json:"labels"`
	OS      string            `json:"os"`
	Arch    string            `json:"arch"`
	// Draining means that the node gives up its tasks and takes no new ones.
	Draining bool `json:"draining,omitempty"`
	// DrainBy is when the node stops the tasks that nobody took, by its own clock; zero is never.
	DrainBy time.Time `json:"drain_by,omitzero"`
	// Cordoned means that the node takes no new tasks and keeps those it has.
	Cordoned bool `json:"cordoned,omitempty"`
	// Given are the labels set by `orch node label`. They win over those the node starts with.
	Given map[string]string `json:"given,omitempty"`
	// Engine is the id of its container engine, which other nodes can share. The named volumes of
	// an engine are those of all its nodes.
	Engine string `json:"engine,omitempty"`
	GPUs   int    `json:"gpus,omitempty"` // that its containers can use

	ID      api.NodeID   `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
	By      string       `json:"-"` // the name of the token with which a user wrote this version, see Sign
}

// Record encodes the member for the table.
func (m *Member) Record(now time.Time) (gossip.Record, error) {
	return Encode(MemberKey(m.ID), m, m.Stamp, m.Removed, now)
}

// DecodeMember reads the record of a member.
func DecodeMember(r gossip.Record) (*Member, error) {
	m, id, err := decode[Member](r, parseMemberKey)
	if err != nil {
		return nil, err
	}
	m.ID, m.Stamp, m.Removed, m.By = id, r.Stamp, r.Removed, SignerOf(r)
	if m.Labels == nil {
		m.Labels = map[string]string{}
	}
	return m, nil
}

// UnreadableMember returns what is known of a node whose record cannot be read: that it is, or was, a
// member. Disks and Members count it all the same.
func UnreadableMember(r gossip.Record) *Member {
	id, err := parseMemberKey(r.Key)
	if err != nil {
		return nil
	}
	return &Member{ID: id, Name: id.Short(), Labels: map[string]string{}, Stamp: r.Stamp, Removed: r.Removed}
}

// Same reports whether two records say the same, whatever their stamps.
func (m *Member) Same(o *Member) bool {
	return m.Name == o.Name && m.Address == o.Address && m.OS == o.OS && m.Arch == o.Arch && m.Removed == o.Removed &&
		m.Draining == o.Draining && m.DrainBy.Equal(o.DrainBy) && m.Cordoned == o.Cordoned && m.Engine == o.Engine && m.GPUs == o.GPUs &&
		maps.Equal(m.Labels, o.Labels) && maps.Equal(m.Given, o.Given)
}
