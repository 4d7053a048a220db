package record

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// RemovalPrefix begins the key of every [Removal]. A sync sends records in the order of their keys, and this prefix sorts before those
// of jobs and secrets. So a node that was down learns of a ban before it has anything new that it could pass on to the banned node.
const RemovalPrefix = "b/"

// RemovalKey returns the key of a node's [Removal] in the table.
func RemovalKey(id api.NodeID) string { return RemovalPrefix + string(id) }

// A RemovalStatus says what has become of a removed node.
type RemovalStatus string

// The statuses of a [Removal].
const (
	Unbanned RemovalStatus = "unbanned" // the node may return by itself, or may still run on the other side of a partition
	Banned   RemovalStatus = "banned"   // members refuse the node until a user runs orch join on it
	Returned RemovalStatus = "returned" // the node has come back
)

// Removal is the lasting record that a user has removed a node. The tombstone of the [Member] expires, but this record is never removed.
//
// The Major of its stamp rises with each readmission, and the Mid is set by a ban. So a ban wins over a concurrent removal without a ban,
// and only a readmission wins over the ban.
type Removal struct {
	Status RemovalStatus `json:"status"`
	Name   string        `json:"name"`
	// Secret is the ID of the cluster secret at the time of the removal. A rotation locks the node out, even without a ban.
	Secret string `json:"secret"`
	// Recall is the node's gossip address if a minority has removed it. The node may belong to a majority that has banned the minority.
	Recall string `json:"recall,omitempty"`

	ID    api.NodeID   `json:"-"`
	Stamp gossip.Stamp `json:"-"`
}

// RemovalKind declares the records b/ID. A restored cluster has another secret, so it needs none of them.
var RemovalKind = declare(Kind[api.NodeID, *Removal]{
	Prefix:    RemovalPrefix,
	Transient: true,
	ParseKey:  nameIn[api.NodeID],
	Decode:    DecodeRemoval,
})

func (r *Removal) stamp() *gossip.Stamp { return &r.Stamp }

// Is reports whether the removal has the status. A nil removal has none.
func (r *Removal) Is(status RemovalStatus) bool { return r != nil && r.Status == status }

// With returns the next version of the removal, which has the given status.
func (r *Removal) With(status RemovalStatus, writer Writer) *Removal {
	next := *r
	next.Status = status
	switch {
	case status == Banned:
		next.Stamp.Mid = RemovedMid
	case r.Status == Banned:
		next.Stamp = gossip.Stamp{Major: r.Stamp.Major + 1}
	}
	next.Stamp = writer.NextStamp(next.Stamp)
	return &next
}

// Record encodes the removal for the table.
func (r *Removal) Record(now time.Time) (gossip.Record, error) {
	return Encode(RemovalKey(r.ID), r, r.Stamp, false, now)
}

// DecodeRemoval reads the record of a removal.
func DecodeRemoval(r gossip.Record) (*Removal, error) {
	removal, id, err := decode[Removal](r, parseRemovalKey)
	if err != nil {
		return nil, err
	}

	removal.ID = id
	removal.Stamp = r.Stamp
	return removal, nil
}

func parseRemovalKey(key string) (api.NodeID, error) {
	id, found := strings.CutPrefix(key, RemovalPrefix)
	if !found {
		return "", fmt.Errorf("invalid record key %.80q for the removal of a node", key)
	}
	return parseMemberKey(MemberPrefix + id)
}

// IsBan reports whether a record bans its node.
func IsBan(r gossip.Record) bool {
	removal, err := DecodeRemoval(r)
	return err == nil && removal.Is(Banned)
}
