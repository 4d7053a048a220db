package addresses

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// rivalTime is how long another host must use an address before this counts as a conflict. It is longer than the kernel keeps the address
// of a killed agent.
const rivalTime = 10 * time.Second

// A Role is one node's state for one floating address, as reported to other nodes.
type Role struct {
	Node      string           `json:"-"` // the node's name
	State     api.AddressState `json:"state"`
	Why       string           `json:"why,omitempty"`     // why the node cannot hold the address, or its state is unknown
	Pending   bool             `json:"pending,omitempty"` // the node may be able to stand by shortly
	Interface string           `json:"interface,omitempty"`
	MAC       MAC              `json:"mac,omitempty"`
	HeldFor   time.Duration    `json:"held_for,omitempty"`
	Announcer MAC              `json:"hears,omitempty"` // the other machine that announces the address
	Rival     MAC              `json:"rival,omitempty"` // a host that uses the address unannounced, or while this node holds it
	RivalFor  time.Duration    `json:"rival_for,omitempty"`
	Service   Service          `json:"service,omitzero"`
}

// Role reports whether this node holds the floating address, and which other hosts it has seen using it. The caller fills
// in the node and interface names.
func (c *Claim) Role(now time.Time) Role {
	role := Role{State: api.AddressStandsBy, MAC: c.self}
	if c.Holds() {
		role.State = api.AddressHolds
		role.HeldFor = now.Sub(c.holding.since)
	}

	// Report other hosts only if their last packet is recent.
	if now.Sub(c.holder.last) < Lifetime {
		role.Announcer = c.holder.from
	}
	if now.Sub(c.rival.last) < rivalGap {
		role.Rival = c.rival.from
		role.RivalFor = c.rival.duration()
	}
	return role
}

// HasConflict reports whether another host has used the address for long enough to count as a conflict.
func (r Role) HasConflict() bool { return r.RivalFor >= rivalTime }

// Roles lists the role of each member for one address, sorted by node name.
type Roles []Role

// In returns the roles that are in the given state.
func (all Roles) In(state api.AddressState) Roles {
	return slices.DeleteFunc(slices.Clone(all), func(r Role) bool { return r.State != state })
}

// Names returns the names of the nodes.
func (all Roles) Names() (names reason.List) {
	for _, r := range all {
		names = append(names, r.Node)
	}
	return names
}

// ArePending reports whether any node may still become a standby.
func (all Roles) ArePending() bool {
	return slices.ContainsFunc(all, func(r Role) bool { return r.Pending })
}

// NoneCanHold reports whether no node holds the address or stands by.
func (all Roles) NoneCanHold() bool {
	return len(all.In(api.AddressHolds))+len(all.In(api.AddressStandsBy)) == 0
}

// MayHideHolder reports whether the holder may be a member that did not report its role. That is possible if some member's state is unknown
// and the address is announced from an unrecognized MAC address.
func (all Roles) MayHideHolder() bool {
	hearsStranger := func(r Role) bool { return r.Announcer != "" && all.foreignMAC(r) != "" }
	return len(all.In(api.AddressUnknown)) > 0 && slices.ContainsFunc(all, hearsStranger)
}

// Check verifies that exactly one node holds the address and that every standby receives its announcements. Otherwise it returns an error
// that describes the problem.
func (all Roles) Check(ip netip.Addr) error {
	const needsARP = "nodes in the subnet must receive each other's ARP broadcasts; in a cloud, use the provider's load balancer instead"

	if all.NoneCanHold() {
		return api.Errorf(api.Invalid, "no node can hold the address %s: %s", ip, all.reasons()).
			WithHint("choose a free address on a wired LAN with at least one node")
	}

	holders := all.In(api.AddressHolds)
	if len(holders) > 1 {
		return api.Errorf(api.Invalid, "%s do not receive each other's ARP packets, so each claims %s", holders.Names(), ip).
			WithHint(needsARP)
	}

	standbys := all.In(api.AddressStandsBy)
	for _, role := range slices.Concat(holders, standbys) {
		if mac := all.foreignMAC(role); mac != "" {
			return api.Errorf(api.Invalid, "%s is already in use by another device (MAC address %s)", ip, mac).
				WithHint("choose a free address outside the range of your DHCP server")
		}
	}

	if len(holders) == 0 {
		return api.Errorf(api.Invalid, "timed out waiting for a node to claim %s", ip).
			WithHint("check the agent logs on %s", standbys.Names())
	}

	holder := holders[0]
	if unreached := standbys.unreachedBy(holder); len(unreached) > 0 {
		return api.Errorf(api.Invalid, "%s claims %s, but its ARP packets do not reach %s", holder.Node, ip, unreached).
			WithHint(needsARP)
	}
	return nil
}

// unreachedBy returns the names of the nodes that do not receive the holder's announcements.
func (all Roles) unreachedBy(holder Role) reason.List {
	var names reason.List
	for _, role := range all {
		if role.Announcer != holder.MAC {
			names = append(names, role.Node)
		}
	}
	return names
}

// foreignMAC returns the MAC address of a foreign device that the role's node has seen using the floating address. It returns "" if the
// node has seen no such host, or if the host is one of the nodes.
func (all Roles) foreignMAC(role Role) MAC {
	mac := cmp.Or(role.Rival, role.Announcer)
	for _, member := range all {
		if member.MAC == mac {
			return ""
		}
	}
	return mac
}

// reasons formats why the nodes cannot hold the address, grouped by reason: "reason (nodes); reason (nodes)".
func (all Roles) reasons() string {
	nodes := map[string]reason.List{}
	for _, r := range all {
		nodes[r.Why] = append(nodes[r.Why], r.Node)
	}
	var parts []string
	for _, why := range slices.Sorted(maps.Keys(nodes)) {
		parts = append(parts, fmt.Sprintf("%s (%s)", why, nodes[why]))
	}
	return strings.Join(parts, "; ")
}

// Show returns the API representation of the floating address. Its nodes are ordered by state, with holders first.
func (all Roles) Show(a *record.Address, now time.Time) api.FloatingAddress {
	states := []api.AddressState{api.AddressHolds, api.AddressStandsBy, api.AddressCannot, api.AddressUnknown}
	nodes := []api.AddressNode{}
	for _, state := range states {
		for _, role := range all.In(state) {
			nodes = append(nodes, all.roleToAPI(role, now))
		}
	}
	return api.FloatingAddress{Address: a.IP.String(), CreatedAt: a.AddedAt(), Nodes: nodes}
}

// roleToAPI returns the API representation of one node's role.
func (all Roles) roleToAPI(role Role, now time.Time) api.AddressNode {
	node := api.AddressNode{
		Node:      role.Node,
		State:     role.State,
		Interface: role.Interface,
		MAC:       string(role.MAC),
		Reason:    role.Why,
	}
	if role.State == api.AddressHolds {
		since := now.Add(-role.HeldFor).UTC().Truncate(time.Second)
		node.Since = &since
	}
	if mac := all.foreignMAC(role); mac != "" {
		node.Reason = fmt.Sprintf("the device %s uses the address", mac)
	}
	return node
}
