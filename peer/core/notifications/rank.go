package notifications

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Readiness describes how well prepared a node is to send notifications. Its numeric values are part of the wire format.
type Readiness int

// The degrees of readiness. A node that does not answer is Idle.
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
	position := slices.Index(ranks, self)
	if position < 0 || own == Idle {
		return false
	}

	// A higher-ranked node wins if it is at least as ready.
	for _, id := range ranks[:position] {
		if readinessOf(id) >= own {
			return false
		}
	}

	// A lower-ranked node wins only if it is more ready, which is impossible if this node is Warm.
	if own == Warm {
		return true
	}
	for _, id := range ranks[position+1:] {
		if readinessOf(id) > own {
			return false
		}
	}
	return true
}

// Route lists the nodes that should try to deliver a message, in order. Normally the node that last reached the receiver comes first, then
// this node, then the others by rank.
func Route(w *world.World, send Send) []api.NodeID {
	// Rotate the other nodes with each consecutive failure, so that all get a turn although only a few are tried each time.
	others := slices.DeleteFunc(Ranks(w), func(id api.NodeID) bool { return id == w.Self })
	others = rotateLeft(others, send.Failures)

	// Delivery stops at the first node that gets no answer, so every second such attempt starts with another node.
	if send.unanswered%2 == 1 {
		return append(others, w.Self)
	}

	delivery := mergeDeliveries(storedDeliveries(w, send.Receiver))
	i := slices.IndexFunc(others, func(id api.NodeID) bool { return w.NameOf(id) == delivery.Sender })
	if i < 0 || delivery.Error != "" { // no other node is known to reach the receiver
		return append([]api.NodeID{w.Self}, others...)
	}

	lastSender := others[i]
	rest := slices.Delete(others, i, i+1)
	return append([]api.NodeID{lastSender, w.Self}, rest...)
}

// rotateLeft returns the ids rotated to the left by the given number of places.
func rotateLeft(ids []api.NodeID, places int) []api.NodeID {
	if len(ids) == 0 {
		return ids
	}
	start := places % len(ids)
	return slices.Concat(ids[start:], ids[:start])
}
