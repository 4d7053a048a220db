package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// While a relay restarts, members that connect only through it lose contact. Each side would consider the other dead and
// duplicate its tasks. A relay's restart announcement therefore also covers the members behind it.
//
// Until these members reconnect, their views are stale. An awaited member does not count as up: it has no vote, and
// leases expire as in any partition.

// relayGrace is how long members get to reconnect after their relay returns. Both have to dial the relay first, and the
// relay waits equally long for them.
const relayGrace = bootGrace

// awaitRelays updates the node views so that unreachable members are not considered dead while their relay restarts. The
// views must otherwise be complete.
func (p *Peers) awaitRelays(nodes map[api.NodeID]*world.Node, now time.Time) {
	if p.faults.Bug == planted.IgnoresRelayRestart {
		return // simulated fault: consider the members behind the relay dead
	}

	for _, node := range nodes {
		relay := nodes[node.Via]
		if relay == nil || relay.Left || node.Left {
			continue
		}

		deadline := awaitedUntil(node, relay)
		if now.Before(deadline) {
			awaitReconnect(node, relay, deadline)
		}
	}
}

// awaitReconnect updates the view of a node whose relay is restarting, giving the node until the deadline to reconnect.
func awaitReconnect(node, relay *world.Node, deadline time.Time) {
	relayIsBack := !relay.Contact.BackAt.IsZero()
	reconnected := relayIsBack && node.Alive && !node.Unsynced
	node.AwaitsRelay = !reconnected

	if !node.Alive && deadline.After(node.UnknownUntil) {
		relayName := relay.NameOr(relay.ID.Short())
		node.UnknownUntil = deadline
		node.Contact.AwaitedUntil = deadline
		node.Restarting = true
		node.Reason = reason.New(reason.RelayRestarts, relayName).String()
	}
}

// awaitedRelay returns a relay whose restart currently separates this node from a member, or nil. Each side may have its
// own coordinator during that time. If there are several such relays, it returns the one with the lowest ID.
func awaitedRelay(nodes map[api.NodeID]*world.Node) *world.Node {
	var lowest *world.Node
	for _, node := range nodes {
		if !node.AwaitsRelay {
			continue
		}
		relayID := node.Via
		if lowest == nil || relayID < lowest.ID {
			lowest = nodes[relayID]
		}
	}
	return lowest
}

// awaitedUntil returns the deadline for a member to reconnect after its relay announced a restart. The deadline may be
// zero or in the past.
func awaitedUntil(member, relay *world.Node) time.Time {
	deadline := relay.Contact.RestartDeadline
	if returnedAt := relay.Contact.BackAt; !returnedAt.IsZero() {
		deadline = returnedAt.Add(relayGrace)
	}
	if member.Alive {
		return deadline
	}

	if wasConsideredDeadAt(member, relay.Contact.RestartAnnouncedAt) {
		return time.Time{} // the relay did not cause the absence
	}

	// Cap the wait if the relay keeps restarting.
	limit := member.AbsentSince.Add(maxRestartWait)
	if deadline.After(limit) {
		return limit
	}
	return deadline
}

// wasConsideredDeadAt reports whether a member was already absent at the given time, and not expected back.
func wasConsideredDeadAt(member *world.Node, at time.Time) bool {
	contact := &member.Contact
	if contact.AwaitedUntil.After(at) {
		return false // its relay was restarting
	}
	if contact.RestartingBoot == member.Boot && contact.RestartDeadline.After(at) {
		return false // the member itself was restarting
	}
	return member.AbsentSince.Before(at)
}
