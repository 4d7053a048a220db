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
	// addressGrace is how long a floating address counts as held after it was added, or its holder has lost it. The report of the next
	// holder comes within that time.
	addressGrace = 20 * time.Second
	// holdersGrace is how long two nodes may report the same address. Neither addressGrace nor lookTime explains more.
	holdersGrace = time.Minute
)

// OfAddress returns the conditions of a node with that role for a floating address, which it has last held that long ago.
func OfAddress(ip netip.Addr, r addresses.Role, heldAgo time.Duration) (out []Condition) {
	if heldAgo < addressGrace {
		out = append(out, Condition{Fact: HeldAddress{ip.String()}})
	}
	if r.HasConflict() {
		out = append(out, Condition{Fact: ContestedAddress{ip.String(), string(r.Rival)}})
	}
	return out
}

// aboutAddresses returns an alert for each floating address that is not held by one node alone.
func aboutAddresses(in Input) (out []api.Alert) {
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

// addressFault returns what is wrong with a, or nil.
func addressFault(in Input, a *record.Address) (api.AlertKind, *reason.Reason) {
	ip := a.IP.String()
	held, lasting := holdersOfAddress(in, ip)
	rivals := rivalsOfAddress(in, ip)
	switch {
	case a.Off:
		return api.AlertAddressUnheld, reason.New(reason.AddressOff, ip)
	case len(rivals) > 0 && !held:
		return api.AlertAddressConflict, reason.New(reason.AddressLost, ip, inWords(rivals))
	case len(rivals) > 0:
		return api.AlertAddressConflict, reason.New(reason.AddressInUse, ip, inWords(rivals))
	case len(lasting) > 1:
		return api.AlertAddressConflict, reason.New(reason.AddressHeldMore, ip, inWords(lasting))
	case !held && hasLasted(in.World, a.Added(), addressGrace):
		return api.AlertAddressUnheld, reason.New(reason.AddressUnheld, ip)
	}
	return "", nil
}

// holdersOfAddress reports whether ip counts as held, and returns the names of the live nodes that have held it for holdersGrace.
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
			// The report of a node that has just returned may be from before it went.
			if n.Alive && isOld(since) && isOld(n.Since) && isOld(n.Contact.ActingSince) {
				lasting = append(lasting, w.NameOf(id))
			}
		}
	}
	return held, lasting
}

// rivalsOfAddress returns the MAC addresses of the other devices that live nodes see with ip.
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
