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
// A long list takes several conditions, each a [RouteList] that is identified by all that it says. So a
// change is a new condition, which is sent at once, and whose age says for how long the routes have been as they are.

// The names of the lists.
const (
	listRelayed  = "relayed"  // the members that the node reaches through a relay
	listRelays   = "relays"   // these relays
	listDialable = "dialable" // the members that answer at their addresses
)

const (
	idsPerCondition = 50               // they fit maxText
	routesSettle    = 30 * time.Second // how long members and routes have to stay as they are before an alert about a relay begins or ends
)

// Routes returns the conditions that say how this node reaches the others, or none if it needs no relay.
func Routes(w *world.World) (out []Condition) {
	lists := map[string][]string{}
	for id, n := range w.Nodes {
		switch {
		case id == w.Self || !n.IsMember() || n.LinkBroken: // a broken link has its own alert
		case n.Via != "":
			lists[listRelayed], lists[listRelays] = append(lists[listRelayed], id.Short()), append(lists[listRelays], n.Via.Short())
		case !n.Undialable && n.Contact.Seen:
			lists[listDialable] = append(lists[listDialable], id.Short())
		}
	}
	if len(lists[listRelayed]) == 0 {
		return nil
	}

	for name, ids := range lists {
		slices.Sort(ids)
		for some := range slices.Chunk(slices.Compact(ids), idsPerCondition) {
			out = append(out, Condition{Fact: RouteList{name, some}})
		}
	}
	return sorted(out)
}

// listed returns the short ids in the list with that name, among the conditions of one node.
func listed(conditions []Condition, name string) (ids []string) {
	for list := range facts[RouteList](conditions) {
		if list.Name == name {
			ids = append(ids, list.ShortIDs...)
		}
	}
	return ids
}

// RelayedBy returns, for each relay, the sorted names of the living members that say that they reach others through it.
func RelayedBy(w *world.World, reports map[api.NodeID][]Condition) map[api.NodeID][]string {
	present := presentMembers(w)
	out := map[api.NodeID][]string{}
	for id, conditions := range reports {
		for _, short := range slices.Compact(slices.Sorted(slices.Values(listed(conditions, listRelays)))) {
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

// onlyRelays returns an event for each member that is the only possible relay of some pair, dismissed or not. While members come and go or
// routes change, the reports contradict each other, so the alerts stay as they were.
func onlyRelays(in Input) (out []Event) {
	w := in.World
	add := func(relay *world.Node, a api.Alert) {
		out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: string(relay.ID)}, lastJoined(w)})
	}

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

// OnlyRelayOf returns the sorted names of the members that meet through the relay only, by the latest reports, settled or not.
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

// routesSettled reports whether no member restarts, and none has come, gone or reported other routes for routesSettle.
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

// dependentsOfRelays returns, for each member that is the only possible relay of some pairs, the members in these pairs.
func dependentsOfRelays(in Input) map[*world.Node]map[*world.Node]bool {
	present := presentMembers(in.World)
	dialable := map[*world.Node]map[*world.Node]bool{} // by the node that dials
	for _, n := range present {
		for _, short := range listed(in.Reports[n.ID], listDialable) {
			if present[short] != nil {
				insert(dialable, n, present[short])
			}
		}
	}

	out := map[*world.Node]map[*world.Node]bool{}
	for a := range dialable {
		for _, short := range listed(in.Reports[a.ID], listRelayed) {
			b := present[short]
			if relay := onlyCommon(dialable[a], dialable[b]); relay != nil {
				insert(out, relay, a)
				insert(out, relay, b)
			}
		}
	}
	return out
}

// insert adds n to the set of key.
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

// lastJoined returns when the youngest member has joined, in Unix ms. A dismissal holds until another machine does, which may add a home
// or be meant as a second relay.
func lastJoined(w *world.World) (last int64) {
	for _, m := range w.Index.Members {
		last = max(last, int64(m.Stamp.Major))
	}
	return last
}
