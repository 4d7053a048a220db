package notifications

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Readiness describes how well prepared a node is to send notifications. Its numeric values are part of the wire format.
type Readiness int

// The degrees of readiness. A node that does not answer, or runs a release without notifications, is Idle.
const (
	Idle Readiness = iota // the node does not watch the alerts
	Cold                  // it has watched for less than Hold, or may have an old view: it sends only heartbeats and crashes
	Warm                  // it knows which alerts have lasted, and which are over
)

// Ranks lists the nodes that may send notifications, in order of precedence.
func Ranks(w *world.World) []api.NodeID {
	return world.Ranks("/notify", api.FormatTwo, w.Nodes) // no job has that name
}

// IsFirst reports whether this node should be the one to send notifications, given its own readiness. The most ready node sends, and ties
// go to the node that comes first in the ranking. IsFirst queries as few other nodes as possible.
func IsFirst(self api.NodeID, own Readiness, ranks []api.NodeID, readinessOf func(api.NodeID) Readiness) bool {
	at := slices.Index(ranks, self)
	switch {
	case at < 0, own == Idle:
		return false
	case slices.ContainsFunc(ranks[:at], func(id api.NodeID) bool { return readinessOf(id) >= own }):
		return false
	}

	// A lower-ranked node wins only if it is more ready, which is impossible if this node is Warm.
	return own == Warm || !slices.ContainsFunc(ranks[at+1:], func(id api.NodeID) bool { return readinessOf(id) > own })
}

// Route lists the nodes that should try to deliver a message, in order. Normally the node that last reached the receiver comes first, then
// this node, then the others by rank.
func Route(w *world.World, send Send) []api.NodeID {
	// Rotate the other nodes with each consecutive failure, so that all get a turn although only a few are tried each time.
	others := slices.DeleteFunc(Ranks(w), func(id api.NodeID) bool { return id == w.Self })
	if len(others) > 0 {
		k := send.Failures % len(others)
		others = slices.Concat(others[k:], others[:k])
	}

	// Delivery stops at the first node that gets no answer, so every second such attempt starts with another node.
	if send.unanswered%2 == 1 {
		return append(others, w.Self)
	}

	d := merge(inTable(w, send.Receiver))
	if i := slices.IndexFunc(others, func(id api.NodeID) bool { return w.NameOf(id) == d.Sender }); i >= 0 && d.Error == "" {
		return slices.Concat(others[i:i+1], []api.NodeID{w.Self}, others[:i], others[i+1:])
	}
	return append([]api.NodeID{w.Self}, others...)
}
