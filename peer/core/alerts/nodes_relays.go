package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A route belongs to a pair of nodes, so no node knows by itself who could relay for whom. Each node that has relayed members reports
// three lists of members. Any member that is dialable for both nodes of a relayed pair can be their relay.
//
// A long list is split into several [RouteList] conditions, each identified by its entire content. Any change therefore creates a new
// condition, which is sent immediately and whose age shows how long the routes have been stable.

// The names of the lists.
const (
	listRelayed  = "relayed"  // the members that the node reaches through a relay
	listRelays   = "relays"   // the relays that the node uses
	listDialable = "dialable" // the members that answer at their addresses
)

const (
	idsPerCondition = 50               // this many short ids fit in maxText
	routesSettle    = 30 * time.Second // how long members and routes have to stay as they are before an alert about a relay begins or ends
)

// Routes returns conditions that list the members this node reaches through a relay, the relays it uses, and the members it can dial
// directly. It returns nil if this node uses no relay.
func Routes(w *world.World) (out []Condition) {
	lists := map[string][]string{}
	for id, n := range w.Nodes {
		switch {
		case id == w.Self || !n.IsMember() || n.LinkBroken:
			// Leave the node out. A broken link has its own alert.
		case n.Via != "":
			lists[listRelayed], lists[listRelays] = append(lists[listRelayed], id.Short()), append(lists[listRelays], n.Via.Short())
		case !n.Undialable && n.Contact.Seen:
			lists[listDialable] = append(lists[listDialable], id.Short())
		}
	}
	if len(lists[listRelayed]) == 0 {
		return nil
	}

	// Split each list into chunks that fit in a condition.
	for name, ids := range lists {
		slices.Sort(ids)
		for chunk := range slices.Chunk(slices.Compact(ids), idsPerCondition) {
			out = append(out, Condition{Fact: RouteList{name, chunk}})
		}
	}
	return sorted(out)
}

// decodeRouteList reassembles the named route list from one node's conditions and returns its short node ids.
func decodeRouteList(conditions []Condition, name string) (ids []string) {
	for list := range facts[RouteList](conditions) {
		if list.Name == name {
			ids = append(ids, list.ShortIDs...)
		}
	}
	return ids
}

// RelayedBy maps each relay to the sorted names of the live members that report using it.
func RelayedBy(w *world.World, reports map[api.NodeID][]Condition) map[api.NodeID][]string {
	present := presentMembers(w)
	out := map[api.NodeID][]string{}
	for id, conditions := range reports {
		for _, short := range slices.Compact(slices.Sorted(slices.Values(decodeRouteList(conditions, listRelays)))) {
			if relay := present[short]; relay != nil && w.Node(id).Alive {
				out[relay.ID] = append(out[relay.ID], w.NameOf(id))
			}
		}
	}
	for _, names := range out {
		slices.Sort(names)
	}
	return out
}

// presentMembers returns the members that do not count as dead, by their short ids.
func presentMembers(w *world.World) map[string]*world.Node {
	out := map[string]*world.Node{}
	for id, n := range w.Nodes {
		if n.IsMember() && n.PresenceAt(w.Now, 0) != world.Gone {
			out[id.Short()] = n
		}
	}
	return out
}

// onlyRelays returns an event for each member that is the only possible relay between some pair of nodes, including dismissed events.
func onlyRelays(in Input) (out []Event) {
	w := in.World
	add := func(relay *world.Node, a api.Alert) {
		out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: string(relay.ID)}, lastJoined(w)})
	}

	// While membership or routes are changing, the reports contradict each other. Keep the previous alerts.
	if !routesSettled(in) {
		for _, a := range in.Before {
			if a.Kind != api.AlertOnlyRelay {
				continue
			}
			for short, relay := range presentMembers(w) {
				if a.ID == ID(a.Kind, short) {
					add(relay, a)
				}
			}
		}
		return out
	}

	for relay, dependents := range dependentsOfRelays(in) {
		a := nodeAlert(w, relay, api.AlertOnlyRelay)
		a.Message = reason.New(reason.OnlyRelay, a.Node, namesOf(w, dependents)).String()
		a.Command = reason.ShowNodes
		add(relay, a)
	}
	return out
}

// OnlyRelayOf returns the sorted names of the members that have no alternative to the given relay for reaching some other member. It uses
// the latest reports, even if routes are still changing.
func OnlyRelayOf(in Input, relay api.NodeID) reason.List {
	return namesOf(in.World, dependentsOfRelays(in)[in.World.Nodes[relay]])
}

// namesOf returns the sorted names of nodes.
func namesOf(w *world.World, nodes map[*world.Node]bool) (names reason.List) {
	for n := range nodes {
		names = append(names, w.NameOf(n.ID))
	}
	slices.Sort(names)
	return names
}

// routesSettled reports whether routes are stable: no member is restarting, and no member has come up, gone down or reported different
// routes within routesSettle.
func routesSettled(in Input) bool {
	w := in.World
	recent := func(t time.Time) bool { return w.Now.Sub(t) < routesSettle }
	changed := func(c Condition) bool { return recent(c.Since) && c.kind() == api.AlertOnlyRelay }
	for id, n := range w.Nodes {
		if n.IsMember() && (n.PresenceAt(w.Now, 0) == world.Unknown || recent(n.Since) || slices.ContainsFunc(in.Reports[id], changed)) {
			return false
		}
	}
	return true
}

// dependentsOfRelays finds the relays that are single points of failure, and maps each one to the members that depend on it. Two members
// that need a relay depend on a node if it is the only node that both can dial.
func dependentsOfRelays(in Input) map[*world.Node]map[*world.Node]bool {
	present := presentMembers(in.World)
	dialable := map[*world.Node]map[*world.Node]bool{} // for each node, the nodes that it can dial
	for _, n := range present {
		for _, short := range decodeRouteList(in.Reports[n.ID], listDialable) {
			if present[short] != nil {
				insert(dialable, n, present[short])
			}
		}
	}

	out := map[*world.Node]map[*world.Node]bool{}
	for a := range dialable {
		for _, short := range decodeRouteList(in.Reports[a.ID], listRelayed) {
			b := present[short]
			if relay := onlyCommon(dialable[a], dialable[b]); relay != nil {
				insert(out, relay, a)
				insert(out, relay, b)
			}
		}
	}
	return out
}

// insert adds the node to the set stored under the key, creating the set if needed.
func insert(sets map[*world.Node]map[*world.Node]bool, key, n *world.Node) {
	if sets[key] == nil {
		sets[key] = map[*world.Node]bool{}
	}
	sets[key][n] = true
}

// onlyCommon returns the node that is in both sets, or nil unless there is exactly one.
func onlyCommon(a, b map[*world.Node]bool) (only *world.Node) {
	for n := range a {
		if !b[n] {
			continue
		}
		if only != nil {
			return nil
		}
		only = n
	}
	return only
}

// lastJoined returns when the newest member joined, in Unix milliseconds. A dismissed relay alert returns when another node joins, because
// that node may add a home network or be intended as a second relay.
func lastJoined(w *world.World) (last int64) {
	for _, m := range w.Index.Members {
		last = max(last, int64(m.Stamp.Major))
	}
	return last
}
