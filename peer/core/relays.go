package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// While a relay restarts, the members that meet only through it lose each other. Each side would take the other for dead and start its
// tasks a second time. So the goodbye of a relay also counts for the members that were reached through it.
//
// Until they have met again, their views are not current. Such a member is not up: it has no vote, and leases run out as in any
// partition.

// relayGrace is how long members have to meet again after their relay is back. Both have to dial it first, and the relay waits as long
// for them.
const relayGrace = bootGrace

// awaitRelays keeps absent members from counting as dead while their relays restart. The views are otherwise complete.
func (p *Peers) awaitRelays(nodes map[api.NodeID]*world.Node, now time.Time) {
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

// awaitedRelay returns a relay whose restart keeps some member from this node, or nil. Each side may then have a coordinator of its own.
func awaitedRelay(nodes map[api.NodeID]*world.Node) (relay *world.Node) {
	for _, n := range nodes {
		if n.AwaitsRelay && (relay == nil || n.Via < relay.ID) {
			relay = nodes[n.Via]
		}
	}
	return relay
}

// awaitedUntil returns until when the member n is waited for because its relay restarts. That may be in the past.
func awaitedUntil(n, relay *world.Node) time.Time {
	said, known := relay.Contact, n.Contact
	until := said.GoodbyeUntil
	if !said.BackAt.IsZero() {
		until = said.BackAt.Add(relayGrace)
	}
	if n.Alive {
		return until
	}

	awaited := known.AwaitedUntil.After(said.GoodbyeAt) || known.GoodbyeBoot == n.Boot && known.GoodbyeUntil.After(said.GoodbyeAt)
	if n.AbsentSince.Before(said.GoodbyeAt) && !awaited { // it counted as dead before the relay went
		return time.Time{}
	}
	if limit := n.AbsentSince.Add(longestGoodbye); until.After(limit) { // the relay may restart again and again
		return limit
	}
	return until
}
