package alerts

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// cutOffAfter is how long a node may be alive in gossip without a connection to this one.
const cutOffAfter = 30 * time.Second

// Links tracks this node's broken links. A link is broken if gossip considers the other node alive but there is no connection to it, or if
// a relay has replaced a failed direct connection. The zero value is ready to use.
type Links struct {
	at     time.Time // of the last call of Observe
	broken map[api.NodeID]outage
}

// An outage tracks a broken link to one boot of a node.
type outage struct {
	boot   string
	lasted time.Duration // counts only time when the node is alive; a firewalled node alternates between dead and alive
}

// Observe updates the state of this node's links to the other members, and returns a condition for each link that has been broken for at
// least cutOffAfter.
func (l *Links) Observe(w *world.World, connected func(api.NodeID) bool) (out []Condition) {
	broken := map[api.NodeID]outage{}
	for id, n := range w.Nodes {
		link, known := l.broken[id]
		known = known && link.boot == n.Boot
		switch {
		case id == w.Self || !n.IsMember():
			continue
		case !n.Alive && !known, connected(id) && !n.LinkBroken:
			// Either the node is simply down, or the link works.
			continue
		case !known:
			link = outage{boot: n.Boot}
		case n.Alive:
			// Cap the increment, because a longer gap between calls means that this agent stalled.
			link.lasted += min(w.Now.Sub(l.at), cutOffAfter/3)
		}

		broken[id] = link
		if link.lasted >= cutOffAfter {
			out = append(out, Condition{Fact: BrokenLink{id, n.Boot}, Since: w.Now.Add(-link.lasted)})
		}
	}

	l.at, l.broken = w.Now, broken
	return out
}

// cutOffAlerts returns alerts about nodes that are alive but cannot reach other nodes.
//
// Each broken link is blamed on the end that has more broken links, or on the lower id in a tie. A node behind a firewall therefore
// produces a single alert, even though every other node reports the problem and its own report reaches nobody.
func cutOffAlerts(in Input) (out []api.Alert) {
	w := in.World
	links := brokenLinks(in)
	for id, others := range links {
		var names []string
		var since time.Time
		for other, began := range others {
			if more := len(others) - len(links[other]); more > 0 || more == 0 && id < other {
				names = append(names, w.NameOf(other))
				if since.IsZero() || began.Before(since) {
					since = began
				}
			}
		}

		// If the local node is in the minority, it gets a different alert below.
		if len(names) == 0 || id == w.Self && inMinority(in) {
			continue
		}

		slices.Sort(names)
		a := nodeAlert(w, w.Nodes[id], api.AlertNodeCutOff)
		a.Message = reason.New(reason.LinksBroken, a.Node, reason.List(names)).String()
		a.Since, a.Command = since, reason.ShowNodes
		out = append(out, a)
	}

	if inMinority(in) {
		alive, all := w.MembersAlive()
		a := nodeAlert(w, w.Node(w.Self), api.AlertNodeCutOff)
		a.Message = reason.New(reason.InMinority, a.Node, alive-1, all-1).String()
		a.Command = reason.ShowNodes
		out = append(out, a)
	}
	return out
}

// inMinority reports whether more than half of the members are unreachable from this node.
func inMinority(in Input) bool {
	w := in.World
	away := 0
	for _, n := range w.Nodes {
		if isUnreachable(in, n) {
			away++
		}
	}
	_, all := w.MembersAlive()
	return 2*away > all
}

// brokenLinks collects the reported broken links between members that are up, with the earliest start time of each. The result is
// symmetric: every link is stored under both of its ends. Reports about an earlier boot of a node are ignored.
func brokenLinks(in Input) map[api.NodeID]map[api.NodeID]time.Time {
	links := map[api.NodeID]map[api.NodeID]time.Time{}
	up := func(id api.NodeID) bool {
		n := in.World.Nodes[id]
		return n != nil && n.IsMember() && n.Up()
	}
	add := func(from, to api.NodeID, since time.Time) {
		if links[from] == nil {
			links[from] = map[api.NodeID]time.Time{}
		}
		if known, ok := links[from][to]; !ok || since.Before(known) {
			links[from][to] = since
		}
	}

	for id, conditions := range in.Reports {
		for link, since := range facts[BrokenLink](conditions) {
			other := link.To
			if other != id && up(id) && up(other) && in.World.Nodes[other].Boot == link.Boot {
				add(id, other, since)
				add(other, id, since)
			}
		}
	}
	return links
}
