package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// While a relay restarts, the members that meet only through it lose each other. Each side would take the other for dead and start its
// tasks a second time. So the goodbye of a relay also counts for the members that were reached through it.
//
// That only puts off repairs and failovers. Such a member is not up: it has no vote, and leases run out as in any partition.

// relayGrace is how long members have to meet again after their relay is back. Both have to dial it first, and the relay waits as long
// for them.
const relayGrace = bootGrace

// awaitRelays keeps absent members from counting as dead while their relays restart. The views are otherwise complete.
func (c *Core) awaitRelays(nodes map[api.NodeID]*world.Node, now time.Time) {
	if c.faults.Bug.IgnoresRelayRestart() {
		return
	}
	for _, n := range nodes {
		relay := nodes[n.Via]
		if n.Alive || n.Left || relay == nil || relay.Left {
			continue
		}
		if until := awaitedUntil(n, relay); until.After(n.UnknownUntil) && until.After(now) {
			n.UnknownUntil, n.Contact.AwaitedUntil, n.Restarting = until, until, true
			n.Reason = reason.New(reason.RelayRestarts, relay.NameOr(relay.ID.Short())).String()
		}
	}
}

// awaitedUntil returns until when the absent member n does not count as dead because its relay restarts, or the zero time.
func awaitedUntil(n, relay *world.Node) time.Time {
	said, known := relay.Contact, n.Contact
	awaited := known.AwaitedUntil.After(said.GoodbyeAt) || known.GoodbyeBoot == n.Boot && known.GoodbyeUntil.After(said.GoodbyeAt)
	if said.GoodbyeBoot == "" || n.AbsentSince.Before(said.GoodbyeAt) && !awaited { // it counted as dead before the relay went
		return time.Time{}
	}
	until := said.GoodbyeUntil
	if !said.BackAt.IsZero() {
		until = said.BackAt.Add(relayGrace)
	}
	if limit := n.AbsentSince.Add(longestGoodbye); until.After(limit) { // the relay may restart again and again
		return limit
	}
	return until
}
