package alerts

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/addresses"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

const (
	// addressGrace is how long a floating address still counts as held after it was added or lost its holder. The next holder's report
	// arrives within this time.
	addressGrace = 20 * time.Second
	// holdersGrace is how long two nodes may both report holding an address. A longer overlap cannot be explained by addressGrace or
	// redetectTime.
	holdersGrace = time.Minute
)

// OfAddress returns the conditions that a node reports for a floating address, given its role and how long ago it last held the address.
func OfAddress(ip netip.Addr, r addresses.Role, heldAgo time.Duration) (out []Condition) {
	if heldAgo < addressGrace {
		out = append(out, Condition{Fact: HeldAddress{ip.String()}})
	}
	if r.HasConflict() {
		out = append(out, Condition{Fact: ContestedAddress{ip.String(), string(r.Rival)}})
	}
	return out
}

// addressAlerts returns an alert for each floating address that has no holder or is in conflict.
func addressAlerts(in Input) (out []api.Alert) {
	for _, a := range in.World.Index.SortedAddresses() {
		kind, why := addressFault(in, a)
		if why == nil {
			continue
		}

		ip := a.IP.String()
		alert := api.Alert{ID: ID(kind, ip), Kind: kind, About: "address " + ip, Message: why.String(), Command: reason.ShowAddresses}
		if a.Off {
			alert.Command = fmt.Sprintf(reason.RunAddressAdd, ip)
		}
		out = append(out, alert)
	}
	return out
}

// addressFault returns the alert kind and the reason if a floating address is disabled, used by another device, held by several nodes, or
// not held at all. Otherwise the reason is nil.
func addressFault(in Input, a *record.Address) (api.AlertKind, *reason.Reason) {
	ip := a.IP.String()
	held, holders := holdersOfAddress(in, ip)
	rivals := rivalsOfAddress(in, ip)
	switch {
	case a.Off:
		return api.AlertAddressUnheld, reason.New(reason.AddressDisabled, ip)
	case len(rivals) > 0 && !held:
		return api.AlertAddressConflict, reason.New(reason.AddressLost, ip, formatNames(rivals))
	case len(rivals) > 0:
		return api.AlertAddressConflict, reason.New(reason.AddressInUse, ip, formatNames(rivals))
	case len(holders) > 1:
		return api.AlertAddressConflict, reason.New(reason.AddressHeldBySeveral, ip, formatNames(holders))
	case !held && hasLasted(in.World, a.Added(), addressGrace):
		return api.AlertAddressUnheld, reason.New(reason.AddressUnheld, ip)
	}
	return "", nil
}

// holdersOfAddress reports whether any node holds the address or held it moments ago. It also returns the names of the live nodes that have
// held the address for at least holdersGrace.
func holdersOfAddress(in Input, ip string) (held bool, lasting []string) {
	w := in.World
	isOld := func(t time.Time) bool { return hasLasted(w, t, holdersGrace) }
	for id, conditions := range in.Reports {
		n := w.Node(id)
		for f, since := range facts[HeldAddress](conditions) {
			if f.Address != ip {
				continue
			}
			held = held || n.Alive || !hasLasted(w, n.Since, addressGrace)

			// Skip a node that has just returned, because its report may predate its outage.
			if n.Alive && isOld(since) && isOld(n.Since) && isOld(n.Contact.ActingSince) {
				lasting = append(lasting, w.NameOf(id))
			}
		}
	}
	return held, lasting
}

// rivalsOfAddress returns the MAC addresses of other devices that use the floating address, as reported by live nodes.
func rivalsOfAddress(in Input, ip string) (macs []string) {
	for id, conditions := range in.Reports {
		for f := range facts[ContestedAddress](conditions) {
			if f.Address == ip && in.World.Node(id).Alive {
				macs = append(macs, f.MAC)
			}
		}
	}
	return macs
}
