package notifications

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Readiness says how fit a node is to send. Its numbers go over the wire.
type Readiness int

// The degrees of readiness. A node that does not answer, or runs a release without notifications, is Idle.
const (
	Idle Readiness = iota // the node does not watch the alerts
	Cold                  // it has watched for less than Hold, or may have an old view: it sends only heartbeats and crashes
	Warm                  // it knows which alerts have lasted, and which are over
)

// Ranks lists the nodes that may send, in the order in which they do.
func Ranks(w *world.World) []api.NodeID {
	return world.Ranks("/notify", api.FormatTwo, w.Nodes) // no job has that name
}

// IsFirst reports whether it is up to the node self to send: no node is more ready, and none of a higher rank is as ready. Own is
// the readiness of self. IsFirst calls ask for as few of the others as it can.
func IsFirst(self api.NodeID, own Readiness, ranks []api.NodeID, ask func(api.NodeID) Readiness) bool {
	at := slices.Index(ranks, self)
	switch {
	case at < 0, own == Idle:
		return false
	case slices.ContainsFunc(ranks[:at], func(id api.NodeID) bool { return ask(id) >= own }):
		return false
	}
	return own == Warm || !slices.ContainsFunc(ranks[at+1:], func(id api.NodeID) bool { return ask(id) > own })
}

// Route lists the nodes from which to make send, in the order in which they try: the one that last reached the receiver, this one, and
// then the others by rank. Each failure in a row moves the next of those others to the front, so that all get a turn with few tries
// each time. No node tries after one that gets no answer, so every second attempt at such a receiver begins with another node.
func Route(w *world.World, send Send) []api.NodeID {
	others := slices.DeleteFunc(Ranks(w), func(id api.NodeID) bool { return id == w.Self })
	if len(others) > 0 {
		k := send.Failures % len(others)
		others = slices.Concat(others[k:], others[:k])
	}

	if send.unanswered%2 == 1 {
		return append(others, w.Self)
	}

	d := merge(inTable(w, send.Receiver))
	if i := slices.IndexFunc(others, func(id api.NodeID) bool { return w.NameOf(id) == d.Sender }); i >= 0 && d.Error == "" {
		return slices.Concat(others[i:i+1], []api.NodeID{w.Self}, others[:i], others[i+1:])
	}
	return append([]api.NodeID{w.Self}, others...)
}
