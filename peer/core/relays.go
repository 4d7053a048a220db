package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// While a relay restarts, members that connect only through it lose contact. Each side would consider the other dead and duplicate its
// tasks. A relay's restart announcement therefore also covers the members behind it.
//
// Until these members reconnect, their views are stale. An awaited member does not count as up: it has no vote, and leases expire as in
// any partition.

// relayGrace is how long members get to reconnect after their relay returns. Both have to dial the relay first, and the relay waits
// equally long for them.
const relayGrace = bootGrace

// awaitRelays updates the node views so that unreachable members are not considered dead while their relay restarts. The views must
// otherwise be complete.
func (p *Peers) awaitRelays(nodes map[api.NodeID]*world.Node, now time.Time) {
	// Only the simulator sets the planted bug.
	if p.faults.Bug == planted.IgnoresRelayRestart {
		return
	}

	for _, n := range nodes {
		relay := nodes[n.Via]
		if n.Left || relay == nil || relay.Left {
			continue
		}

		until := awaitedUntil(n, relay)
		if !until.After(now) {
			continue
		}
		n.AwaitsRelay = !n.Alive || n.Unsynced || relay.Contact.BackAt.IsZero()
		if !n.Alive && until.After(n.UnknownUntil) {
			n.UnknownUntil = until
			n.Contact.AwaitedUntil = until
			n.Restarting = true
			n.Reason = reason.New(reason.RelayRestarts, relay.NameOr(relay.ID.Short())).String()
		}
	}
}

// awaitedRelay returns a relay whose restart currently separates this node from a member, or nil. Each side may have its own
// coordinator during that time. If there are several such relays, it returns the one with the lowest ID.
func awaitedRelay(nodes map[api.NodeID]*world.Node) (relay *world.Node) {
	for _, n := range nodes {
		if n.AwaitsRelay && (relay == nil || n.Via < relay.ID) {
			relay = nodes[n.Via]
		}
	}
	return relay
}

// awaitedUntil returns the deadline for a member to reconnect after its relay announced a restart. The deadline may be zero or in the
// past.
func awaitedUntil(member, relay *world.Node) time.Time {
	relayContact, contact := relay.Contact, member.Contact
	until := relayContact.GoodbyeUntil
	if !relayContact.BackAt.IsZero() {
		until = relayContact.BackAt.Add(relayGrace)
	}
	if member.Alive {
		return until
	}

	// A member that was already considered dead before the relay's announcement gets no extra time.
	alreadyAwaited := contact.AwaitedUntil.After(relayContact.GoodbyeAt) ||
		contact.GoodbyeBoot == member.Boot && contact.GoodbyeUntil.After(relayContact.GoodbyeAt)
	if member.AbsentSince.Before(relayContact.GoodbyeAt) && !alreadyAwaited { // the relay did not cause the absence
		return time.Time{}
	}
	if limit := member.AbsentSince.Add(maxRestartWait); until.After(limit) { // cap the wait if the relay keeps restarting
		return limit
	}
	return until
}
