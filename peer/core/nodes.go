package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file makes the view of each node, a [world.Node], from gossip, the table, and what this node remembers of earlier ticks.

// NewFor is how long a node that has just become ready leaves the coordination of jobs to the nodes that were ready before.
const NewFor = 2 * time.Second

// bootGrace is how long after its own start a node takes a member that it has not seen yet for unknown, and not for dead.
const bootGrace = 30 * time.Second

// backFor is how long after another node has become ready this one still coordinates jobs in its place.
const backFor = NewFor / 2

// gossipOnlyAfter is how long a node may be alive in gossip without comparing tables with this one, before it is given up as a
// coordinator.
const gossipOnlyAfter = time.Minute

// longestGoodbye is how long a node that has said goodbye is waited for at most.
const longestGoodbye = 10 * time.Minute

// maxContacts is how many nodes this one remembers before it ignores the goodbyes of nodes that it has never seen.
const maxContacts = 1024

// Peers owns what this node remembers of the other nodes, and joins that with gossip and the table into a view of each.
type Peers struct {
	*basis
	phase  *Phase
	ledger *Ledger

	contacts  map[api.NodeID]*world.Contact
	tagCache  tagCache
	lastNodes map[api.NodeID]*world.Node // the nodes as they were at the last tick
}

// contact returns what this node remembers of another one, to be changed. It adds an entry if there is none.
func (p *Peers) contact(id api.NodeID) *world.Contact {
	known := p.contacts[id]
	if known == nil {
		known = &world.Contact{}
		p.contacts[id] = known
	}
	return known
}

// rememberContacts keeps what the views of the nodes say for later ticks. Only Wake and Tick call it, so that a query between two ticks
// changes nothing.
func (p *Peers) rememberContacts(nodes map[api.NodeID]*world.Node) {
	for id, n := range nodes {
		*p.contact(id) = n.Contact
	}
}

// nodes returns this node's view of all nodes, itself included: those that gossip names, alive or not, and members that it has not seen
// at all.
func (p *Peers) nodes(now time.Time) map[api.NodeID]*world.Node {
	newest := p.cfg.Cluster.Newest()
	out := make(map[api.NodeID]*world.Node, len(newest))
	views := make([]world.Node, 0, len(newest)) // in one allocation
	for _, m := range newest {
		views = append(views, *p.tagCache.node(&m))
		n := &views[len(views)-1]
		p.completeGossiped(n, &m, now)
		n.Member = !p.index.Forgotten[n.ID] // its record may be on its way
		out[n.ID] = n
	}

	if len(p.tagCache) > 2*len(newest) {
		clear(p.tagCache) // most of these nodes are gone
	}

	for id, r := range p.index.Members {
		n := out[id]
		if n == nil {
			if r.Removed {
				continue
			}
			unseen := p.unseen()
			n = &unseen
			n.ID = id
			n.Name = r.Name
			n.Reason = "not seen since this node started"
			n.Since = p.cfg.Started
			out[id] = n
			if known := p.contacts[id]; known != nil {
				n.Contact = *known
				n.Contact.Drivers = nil
			}
		}
		n.Record = r
		n.Member = !r.Removed
		n.Joined = int64(r.Stamp.Major)
		if r.Removed && !n.Alive {
			n.Left = true
		}
	}

	p.awaitRelays(out, now)
	if self := out[p.cfg.ID]; self != nil && !self.New && now.Sub(p.phase.actsSince) < 2*NewFor {
		self.New = othersAreStarting(p.cfg.ID, out)
	}
	return out
}

// othersAreStarting reports whether another node has just become ready, or is about to. Nodes that start together learn of each other
// late, so two of them could coordinate the same job.
func othersAreStarting(self api.NodeID, nodes map[api.NodeID]*world.Node) bool {
	for id, n := range nodes {
		if id != self && n.Alive && n.JustReturned {
			return true
		}
	}
	return false
}

// unseen returns the view of a member that this node has not seen since it started: it counts as unknown, not dead, for bootGrace.
func (p *Peers) unseen() world.Node {
	return world.Node{AbsentSince: p.cfg.Started, UnknownUntil: p.cfg.Started.Add(bootGrace)}
}

// completeGossiped fills in the view of a node that has only its ID and its tags. m is what gossip says of its latest boot.
func (p *Peers) completeGossiped(n *world.Node, m *members.Member, now time.Time) {
	id := n.ID
	n.Excess = p.index.Reserved[id].Excess
	n.Boot = m.Boot
	n.Address = m.GossipAddr()
	n.Since = m.Since
	n.AbsentSince = m.Since
	n.Alive, n.Left = m.Status == members.Alive, m.Status == members.Left
	if known := p.contacts[id]; known != nil {
		n.Contact = *known
	}

	if id == p.cfg.ID {
		n.Alive = true
		n.Left = false
		n.State = p.phase.state()
		n.New = now.Sub(p.phase.actsSince) < NewFor
		n.ReadsFormat = record.Format
		n.SetsAside = true
		n.MovesByVolume = true
		ledger, tasks := p.ledger.Committed()
		n.Free, n.Tasks = ledger.Free(), tasks
		n.NoteDrivers(now)
		return
	}

	n.Reserve(p.index.Reserved[id])
	route := p.cfg.Cluster.RouteTo(string(id))
	n.Undialable = route.Undialable
	n.Via = api.NodeID(route.Via)
	n.LinkBroken = route.Broken
	n.PathNarrow = route.Narrow

	if n.Alive {
		if dead, why, since := p.cfg.Cluster.Dead(string(id)); dead {
			n.Alive = false
			n.Reason = why
			n.AbsentSince = since
			n.Since = since
		}
	} else {
		n.Reason = "not responding to gossip"
	}

	if n.Alive {
		n.SilentSince = route.SilentSince
		p.completeAlive(n, m.Started, now)
	} else {
		p.completeAbsent(n, now)
	}
}

// completeAlive fills in the rest of the view of a live node. Started is when its agent started, in Unix ms by its own clock.
func (p *Peers) completeAlive(n *world.Node, started int64, now time.Time) {
	known := &n.Contact
	known.Seen = true
	known.AbsentSince = time.Time{}
	known.AwaitedUntil = time.Time{}
	if known.GoodbyeBoot == n.Boot {
		known.BackAt = time.Time{} // gossip may have named an earlier boot when the goodbye came
	} else if known.BackAt.IsZero() && now.Before(known.GoodbyeUntil) {
		known.BackAt = now
	}

	if n.Coordinates() && known.ActingBoot != n.Boot {
		known.ActingBoot = n.Boot
		known.ActingSince = now
		known.MetAt = time.Time{}
	}

	n.Unsynced = !p.cfg.Cluster.Synced(n.ID)
	if !n.Unsynced {
		known.MetAt = now
	}

	n.GossipOnly = now.Sub(n.Since) > gossipOnlyAfter && now.Sub(known.MetAt) > gossipOnlyAfter
	n.JustReturned = known.ActingBoot != n.Boot || now.Sub(known.ActingSince) < backFor
	n.New = n.JustReturned && now.UnixMilli()-started < NewFor.Milliseconds() // after that it acts, however late this node saw it
	n.NoteDrivers(now)
}

// completeAbsent fills in the rest of the view of a node that is not alive: since when it is absent, and until when it does not count as
// dead.
func (p *Peers) completeAbsent(n *world.Node, now time.Time) {
	n.State = ""
	known := &n.Contact
	known.Drivers = nil
	if !known.AbsentSince.IsZero() && known.AbsentSince.Before(n.AbsentSince) {
		n.AbsentSince = known.AbsentSince // gossip confirms a death seconds after it was found
	}

	known.AbsentSince = n.AbsentSince

	// A member behind NAT has to call this node. Until it has, gossip about it is only what others remember.
	notMet := !known.Seen || n.Undialable && known.MetAt.IsZero()
	if notMet && !n.Left {
		n.UnknownUntil = p.cfg.Started.Add(bootGrace)
	}

	expectedBack := known.GoodbyeBoot == n.Boot && known.GoodbyeUntil.After(now)
	if expectedBack && known.GoodbyeUntil.After(n.UnknownUntil) {
		n.UnknownUntil = known.GoodbyeUntil
		n.Restarting = true
		n.Reason = "restarting"
	}
}

// NoteGoodbye notes that the agent of the node from stops, and means to be back within that time. Until then, for ten minutes at most, the
// node does not count as dead, nor do the members that are reached through it. Boot is the boot that ends. The caller has authenticated
// from.
func (p *Peers) NoteGoodbye(from api.NodeID, boot string, within time.Duration, now time.Time) {
	if p.contacts[from] == nil && len(p.contacts) >= maxContacts || len(boot) > gossip.MaxKey {
		return
	}

	known := p.contact(from)
	known.GoodbyeBoot = boot
	known.Lingers = false
	known.GoodbyeAt = now
	known.GoodbyeUntil = now.Add(min(within, longestGoodbye))
	known.BackAt = time.Time{}
}

// NoteLingering adds to the goodbye of a node that its agent carries connections until its successor does.
func (p *Peers) NoteLingering(from api.NodeID) {
	if known := p.contacts[from]; known != nil {
		known.Lingers = true
	}
}

// Alive lists the ids of the other nodes that are alive, in order. Unlike the other methods it may be called at any time.
func (p *Peers) Alive() []string {
	var out []string
	for id, m := range p.cfg.Cluster.Newest() {
		if api.NodeID(id) == p.cfg.ID || m.Status != members.Alive {
			continue
		}
		if dead, _, _ := p.cfg.Cluster.Dead(id); !dead {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// GoneSince returns when a node was seen to go, or zero while it is alive.
func (p *Peers) GoneSince(id api.NodeID) time.Time {
	m, known := p.cfg.Cluster.Newest()[string(id)]
	dead, _, since := p.cfg.Cluster.Dead(string(id))
	switch {
	case id == p.cfg.ID:
		return time.Time{}
	case !known:
		return p.cfg.Started
	case m.Status != members.Alive:
		return m.Since
	case dead:
		return since
	}
	return time.Time{}
}

// IsResponsive reports whether it is worth waiting for a node's answer to an award: the node is alive, and has lately been reached by more
// than gossip.
func (p *Peers) IsResponsive(id api.NodeID, now time.Time) bool {
	m, known := p.cfg.Cluster.Newest()[string(id)]
	if !known {
		return false
	}

	n := *p.tagCache.node(&m)
	p.completeGossiped(&n, &m, now)
	return n.Alive && !n.GossipOnly
}

// A tagCache has the parsed tags of each node. Each view of the nodes needs them, and they seldom change.
type tagCache map[api.NodeID]*parsedTags

type parsedTags struct {
	revision uint64
	node     world.Node
}

// node returns a node that has only the ID of m and what its tags say. The caller must not change it.
func (cache tagCache) node(m *members.Member) *world.Node {
	id := api.NodeID(m.ID)
	p := cache[id]
	if p == nil || m.Revision == 0 || p.revision != m.Revision {
		p = &parsedTags{m.Revision, world.Node{ID: id}}
		p.node.ReadTags(m.Tags)
		cache[id] = p
	}
	return &p.node
}

// longDead reports whether gossip has reported a node dead or gone for Config.Leftover. Cluster.Dead, which is faster, does not count. A
// node that gossip does not name was dead before this one started.
func (p *Peers) longDead(id api.NodeID, now time.Time) bool {
	since := p.cfg.Started
	if m, ok := p.cfg.Cluster.Newest()[string(id)]; ok {
		if m.Status == members.Alive {
			return false
		}
		since = m.Since
	}
	return now.Sub(since) >= p.cfg.Leftover
}
