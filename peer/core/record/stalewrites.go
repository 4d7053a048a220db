package record

// This file declares the record of writes to data that the cluster had already given up.

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// StaleWritesPrefix begins the key of every [StaleWrites] in the table.
const StaleWritesPrefix = "sw/"

// StaleWrites lists the leftovers on one node that its tasks have used, because the node had an outdated view of
// the cluster. Only that node writes the record. It is separate from [Volume] and [Pin], so that it cannot
// overwrite a concurrent move.
type StaleWrites struct {
	Writes []StaleWrite `json:"writes,omitempty"`

	Node    api.NodeID   `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// A StaleWrite says that a task ran with write access to a volume or directory.
type StaleWrite struct {
	Job    string    `json:"job"`
	Slot   int       `json:"slot"`
	Source string    `json:"source"` // the name of the volume, or the path on the host
	At     time.Time `json:"at"`
}

// StaleWritesKind declares the records sw/NODE. A restored cluster has other nodes, so a restore drops them.
var StaleWritesKind = declare(Kind[api.NodeID, *StaleWrites]{
	Prefix:    StaleWritesPrefix,
	Transient: true,
	ParseKey:  parseStaleWritesKey,
	Decode:    decodeStaleWrites,
})

func (s *StaleWrites) stamp() *gossip.Stamp { return &s.Stamp }

// All returns the writes. The record may be nil or removed.
func (s *StaleWrites) All() []StaleWrite {
	if s == nil || s.Removed {
		return nil
	}
	return s.Writes
}

// Record encodes the list for the table.
func (s *StaleWrites) Record(now time.Time) (gossip.Record, error) {
	return Encode(StaleWritesPrefix+string(s.Node), s, s.Stamp, s.Removed, now)
}

func parseStaleWritesKey(key string) (api.NodeID, error) {
	node, ok := strings.CutPrefix(key, StaleWritesPrefix)
	if !ok || !memberKey.MatchString(MemberKey(api.NodeID(node))) {
		return "", fmt.Errorf("invalid record key %.80q for a node's stale writes", key)
	}
	return api.NodeID(node), nil
}

func decodeStaleWrites(r gossip.Record) (*StaleWrites, error) {
	writes, node, err := decode[StaleWrites](r, parseStaleWritesKey)
	if err != nil {
		return nil, err
	}

	writes.Node = node
	writes.Stamp = r.Stamp
	writes.Removed = r.Removed
	return writes, nil
}
