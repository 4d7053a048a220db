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

// NewNodeGrace is how long a node that has just become ready leaves the coordination of jobs to the nodes that were ready before.
const NewNodeGrace = 2 * time.Second

// bootGrace is how long after startup a node treats members that it has not seen as unknown rather than dead.
const bootGrace = 30 * time.Second

// handBackDelay is how long this node keeps coordinating another node's jobs after that node becomes ready.
const handBackDelay = NewNodeGrace / 2

// gossipOnlyAfter is how long a node can be alive in gossip without syncing with this node before it is skipped as a coordinator.
const gossipOnlyAfter = time.Minute

// maxRestartWait is the longest time to wait for a node that has announced a restart.
const maxRestartWait = 10 * time.Minute

// maxContacts is the number of remembered nodes above which restart announcements from unknown nodes are ignored.
const maxContacts = 1024

// Peers builds this node's view of every node from gossip, the table, and its own history of contacts.
type Peers struct {
	*basis
	phase  *Phase
	ledger *Ledger

	contacts  map[api.NodeID]*world.Contact
	tagCache  tagCache
	lastNodes map[api.NodeID]*world.Node // the nodes as they were at the last tick
}

// contact returns the writable contact history for a node, creating it if necessary.
func (p *Peers) contact(id api.NodeID) *world.Contact {
	known := p.contacts[id]
	if known == nil {
		known = &world.Contact{}
		p.contacts[id] = known
	}
	return known
}

// rememberContacts saves the contact history in the node views for later ticks. Only Wake and Tick call it, so that queries between
// ticks have no side effects.
func (p *Peers) rememberContacts(nodes map[api.NodeID]*world.Node) {
	for id, n := range nodes {
		*p.contact(id) = n.Contact
	}
}

// nodes builds this node's view of all nodes, including itself. It covers every node known to gossip, whether alive or not, and the
// members in the table that gossip has not reported.
func (p *Peers) nodes(now time.Time) map[api.NodeID]*world.Node {
	newest := p.cfg.Cluster.Newest()
	out := make(map[api.NodeID]*world.Node, len(newest))
	views := make([]world.Node, 0, len(newest)) // in one allocation
	for _, m := range newest {
		views = append(views, *p.tagCache.node(&m))
		n := &views[len(views)-1]
		p.completeGossiped(n, &m, now)
		n.Member = !p.index.Forgotten[n.ID] // the member record may not have arrived yet
		out[n.ID] = n
	}

	if len(p.tagCache) > 2*len(newest) {
		clear(p.tagCache) // most cached nodes no longer exist
	}

	// Attach the member records, and add the members that gossip has not reported.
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
	if self := out[p.cfg.ID]; self != nil && !self.New && now.Sub(p.phase.actsSince) < 2*NewNodeGrace {
		// Wait a little longer before coordinating if other nodes are starting at the same time.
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

// unseen returns the initial view of a member that has not been seen since this node started. It counts as unknown rather than dead
// until bootGrace has passed.
func (p *Peers) unseen() world.Node {
	return world.Node{AbsentSince: p.cfg.Started, UnknownUntil: p.cfg.Started.Add(bootGrace)}
}

// completeGossiped fills in a node view that so far has only an ID and tags, using the gossip entry for the node's latest boot.
func (p *Peers) completeGossiped(n *world.Node, member *members.Member, now time.Time) {
	id := n.ID
	n.Excess = p.index.Reserved[id].Excess
	n.Boot = member.Boot
	n.Address = member.GossipAddr()
	n.Since = member.Since
	n.AbsentSince = member.Since
	n.Alive, n.Left = member.Status == members.Alive, member.Status == members.Left
	if known := p.contacts[id]; known != nil {
		n.Contact = *known
	}

	if id == p.cfg.ID {
		// For this node itself, local state is more recent than gossip.
		n.Alive = true
		n.Left = false
		n.State = p.phase.state()
		n.New = now.Sub(p.phase.actsSince) < NewNodeGrace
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
		// A failure can be detected before gossip declares it.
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
		p.completeAlive(n, member.Started, now)
	} else {
		p.completeAbsent(n, now)
	}
}

// completeAlive fills in the rest of a live node's view: its sync state, and whether it has only just become ready. The start time is
// that of the node's agent, in Unix milliseconds on its own clock.
func (p *Peers) completeAlive(n *world.Node, startTime int64, now time.Time) {
	contact := &n.Contact
	contact.Seen = true
	contact.AbsentSince = time.Time{}
	contact.AwaitedUntil = time.Time{}

	// A node that announced a restart is back once it is alive under a different boot.
	if contact.GoodbyeBoot == n.Boot {
		contact.BackAt = time.Time{} // gossip may have shown an older boot when the announcement arrived
	} else if contact.BackAt.IsZero() && now.Before(contact.GoodbyeUntil) {
		contact.BackAt = now
	}

	if n.Coordinates() && contact.ActingBoot != n.Boot {
		contact.ActingBoot = n.Boot
		contact.ActingSince = now
		contact.MetAt = time.Time{}
	}

	n.Unsynced = !p.cfg.Cluster.Synced(n.ID)
	if !n.Unsynced {
		contact.MetAt = now
	}

	n.GossipOnly = now.Sub(n.Since) > gossipOnlyAfter && now.Sub(contact.MetAt) > gossipOnlyAfter
	n.JustReturned = contact.ActingBoot != n.Boot || now.Sub(contact.ActingSince) < handBackDelay

	// The node begins to coordinate on its own schedule, no matter how late this node noticed it.
	n.New = n.JustReturned && now.UnixMilli()-startTime < NewNodeGrace.Milliseconds()
	n.NoteDrivers(now)
}

// completeAbsent fills in the rest of the view of a node that is not alive: when it disappeared, and how long to wait before
// considering it dead.
func (p *Peers) completeAbsent(n *world.Node, now time.Time) {
	n.State = ""
	contact := &n.Contact
	contact.Drivers = nil
	if !contact.AbsentSince.IsZero() && contact.AbsentSince.Before(n.AbsentSince) {
		n.AbsentSince = contact.AbsentSince // gossip confirms a death seconds after it was found
	}

	contact.AbsentSince = n.AbsentSince

	// A member behind NAT has to dial this node. Until it does, gossip about it reflects only what other nodes remember.
	notMet := !contact.Seen || n.Undialable && contact.MetAt.IsZero()
	if notMet && !n.Left {
		n.UnknownUntil = p.cfg.Started.Add(bootGrace)
	}

	expectedBack := contact.GoodbyeBoot == n.Boot && contact.GoodbyeUntil.After(now)
	if expectedBack && contact.GoodbyeUntil.After(n.UnknownUntil) {
		n.UnknownUntil = contact.GoodbyeUntil
		n.Restarting = true
		n.Reason = "restarting"
	}
}

// NoteGoodbye records a node's announcement that the given boot is ending, and that its agent will be back within the downtime. For
// that period, capped at ten minutes, neither the node nor the members that it relays for are considered dead. The caller must have
// authenticated the sender.
func (p *Peers) NoteGoodbye(sender api.NodeID, boot string, downtime time.Duration, now time.Time) {
	if p.contacts[sender] == nil && len(p.contacts) >= maxContacts || len(boot) > gossip.MaxKey {
		// Bound the memory that other nodes can make this node use.
		return
	}

	contact := p.contact(sender)
	contact.GoodbyeBoot = boot
	contact.Lingers = false
	contact.GoodbyeAt = now
	contact.GoodbyeUntil = now.Add(min(downtime, maxRestartWait))
	contact.BackAt = time.Time{}
}

// NoteLingering records that a restarting node's old agent keeps serving connections until its successor takes over.
func (p *Peers) NoteLingering(sender api.NodeID) {
	if known := p.contacts[sender]; known != nil {
		known.Lingers = true
	}
}

// Alive returns the sorted IDs of the other live nodes. Unlike the other methods, it may be called at any time.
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

// GoneSince returns when a node was found to be down, or the zero time if it is alive. For a node unknown to gossip, it returns this
// agent's start time.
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

// IsResponsive reports whether a node's response to an award is worth waiting for. The node must be alive, and recently reachable by
// more than gossip.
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

// node returns a node view with only the member's ID and parsed tags. The result is shared and must not be modified.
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

// longDead reports whether gossip has shown a node as dead or departed for at least Config.Leftover. The faster detection of
// Cluster.Dead is deliberately not used. A node unknown to gossip counts as dead since this agent started.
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
