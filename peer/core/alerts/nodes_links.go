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

// Links remembers the nodes that gossip calls alive and to which this node has no connection, or only a relayed one in place of a direct
// one that has broken. The zero value is ready to use.
type Links struct {
	at     time.Time // of the last call of Observe
	broken map[api.NodeID]outage
}

type outage struct {
	boot   string
	lasted time.Duration // only while the node was alive: gossip calls a node behind a firewall dead and alive by turns
}

// Observe notes to which nodes this one is connected now, and returns a condition for each link that has been broken for long.
func (l *Links) Observe(w *world.World, connected func(api.NodeID) bool) (out []Condition) {
	broken := map[api.NodeID]outage{}
	for id, n := range w.Nodes {
		link, known := l.broken[id]
		known = known && link.boot == n.Boot
		switch {
		case id == w.Self || !n.IsMember():
			continue
		case !n.Alive && !known, connected(id) && !n.LinkBroken:
			continue
		case !known:
			link = outage{boot: n.Boot}
		case n.Alive:
			link.lasted += min(w.Now.Sub(l.at), cutOffAfter/3) // more is a stall of this agent
		}

		broken[id] = link
		if link.lasted >= cutOffAfter {
			out = append(out, Condition{Fact: BrokenLink{id, n.Boot}, Since: w.Now.Add(-link.lasted)})
		}
	}

	l.at, l.broken = w.Now, broken
	return out
}

// cutOffAlerts returns the alerts about nodes that live and do not reach others.
//
// A broken link has two ends, and the alert is about the one that has more broken links. So a node behind a firewall is one alert, although
// all others report it, and its own report reaches nobody.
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

// inMinority reports whether more than half of the members are away.
func inMinority(in Input) bool {
	w := in.World
	away := 0
	for _, n := range w.Nodes {
		if isAway(in, n) {
			away++
		}
	}
	_, all := w.MembersAlive()
	return 2*away > all
}

// brokenLinks returns since when each link between two nodes that are up has been broken, under both of its ends.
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
