package core

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// This file makes the view of each node, a [Node], from gossip, the table, and what this node remembers of earlier looks.

// maxContacts is how many nodes this one remembers before it ignores the goodbyes of nodes that it
// has never seen.
const maxContacts = 1024

// contact is what a node remembers of another one between two turns.
type contact struct {
	seen         bool      // it was alive since this node started
	actingBoot   string    // the run of its agent that was last seen to act
	actingSince  time.Time // when that was first seen
	metAt        time.Time // when the two were last known to have compared tables
	absentSince  time.Time // when it was first seen to be away; zero while it is alive
	goodbyeBoot  string    // the run of its agent that said it would be back
	goodbyeUntil time.Time // until when it is waited for

	drivers map[string]time.Time // those it has had, and since when each does not work; zero while it does. The map never changes
	offer   *offer               // nil while it is away
}

func (c *Core) contact(id api.NodeID) *contact {
	known := c.contacts[id]
	if known == nil {
		known = &contact{}
		c.contacts[id] = known
	}
	return known
}

// notice remembers what a look has shown of the nodes. Only a turn of this node does so: whoever asks in
// between changes nothing.
func (c *Core) notice(nodes map[api.NodeID]*Node) {
	for id, n := range nodes {
		*c.contact(id) = n.known
	}
}

// nodes returns this node's view of all nodes, itself included: those that gossip names, alive or
// not, and members that it has not seen at all.
func (c *Core) nodes(now time.Time) map[api.NodeID]*Node {
	out := map[api.NodeID]*Node{}
	for id, m := range members.Newest(c.cfg.Around.Members()) {
		n := c.gossiped(api.NodeID(id), m, now)
		n.Member = !c.index.Forgotten[n.ID] // its record may be on its way
		out[n.ID] = n
	}
	for id, r := range c.index.Members {
		n := out[id]
		if n == nil {
			if r.Removed {
				continue
			}
			unseen := c.unseen()
			n = &unseen
			n.ID, n.Name, n.Reason, n.Since = id, r.Name, "not seen since this node started", c.cfg.Started
			out[id] = n
			if known := c.contacts[id]; known != nil {
				n.known = *known
				n.known.drivers = nil
			}
		}
		n.Record, n.Member, n.Joined = r, !r.Removed, int64(r.Stamp.Major)
		if r.Removed && !n.Alive {
			n.Left = true
		}
	}
	if self := out[c.cfg.ID]; self != nil && !self.New && now.Sub(c.actsSince) < 2*NewFor {
		self.New = othersBegin(c.cfg.ID, out)
	}
	return out
}

// othersBegin reports whether another node began to act a moment ago, or is about to. When many
// nodes start at once they hear of each other late, and two could coordinate the same job.
func othersBegin(self api.NodeID, nodes map[api.NodeID]*Node) bool {
	for id, n := range nodes {
		if id != self && n.Alive && n.Back {
			return true
		}
	}
	return false
}

// unseen returns the view of a node that was never seen since this one started.
func (c *Core) unseen() Node {
	return Node{AbsentSince: c.cfg.Started, UnknownUntil: c.cfg.Started.Add(bootGrace)}
}

// gossiped returns the view of a node that gossip names.
func (c *Core) gossiped(id api.NodeID, m members.Member, now time.Time) *Node {
	n := &Node{
		ID: id, Boot: m.Boot, Alive: m.Status == members.Alive, Left: m.Status == members.Left, Since: m.Since, AbsentSince: m.Since,
		Address: netip.AddrPortFrom(m.Addr, uint16(m.GossipPort)),
	}
	n.readTags(m.Tags)
	if known := c.contacts[id]; known != nil {
		n.known = *known
	}
	if id == c.cfg.ID {
		n.Alive, n.Left, n.State, n.New, n.Reads, n.Keeps = true, false, c.state(), now.Sub(c.actsSince) < NewFor, record.Format, true
		ledger, tasks := c.Ledger()
		n.Free, n.Tasks = ledger.Free(), tasks
		n.noteDrivers(now)
		return n
	}
	if n.Alive {
		if dead, why, since := c.cfg.Around.Dead(string(id)); dead {
			n.Alive, n.Reason, n.AbsentSince, n.Since = false, why, since, since
		}
	} else {
		n.Reason = "no answer to gossip"
	}
	if n.Alive {
		c.meet(n, m.Started, now)
	} else {
		c.miss(n, now)
	}
	return n
}

// meet completes the view of a live node. Started is when its agent started, in Unix ms by its own clock.
func (c *Core) meet(n *Node, started int64, now time.Time) {
	known := &n.known
	known.seen, known.absentSince = true, time.Time{}
	if n.Coordinates() && known.actingBoot != n.Boot {
		known.actingBoot, known.actingSince, known.metAt = n.Boot, now, time.Time{}
	}
	if n.Unsynced = !c.cfg.Around.Synced(n.ID); !n.Unsynced {
		known.metAt = now
	}
	n.GossipOnly = now.Sub(n.Since) > gossipOnlyAfter && now.Sub(known.metAt) > gossipOnlyAfter
	n.Back = known.actingBoot != n.Boot || now.Sub(known.actingSince) < backFor
	n.New = n.Back && now.UnixMilli()-started < NewFor.Milliseconds() // after that it acts, however late this node saw it
	n.noteDrivers(now)
}

// miss completes the view of a node that is not alive.
func (c *Core) miss(n *Node, now time.Time) {
	n.State = ""
	known := &n.known
	known.drivers = nil
	if !known.absentSince.IsZero() && known.absentSince.Before(n.AbsentSince) {
		n.AbsentSince = known.absentSince // gossip confirms a death seconds after it was found
	}
	known.absentSince = n.AbsentSince
	if !known.seen && !n.Left {
		n.UnknownUntil = c.cfg.Started.Add(bootGrace)
	}
	if known.goodbyeBoot == n.Boot && known.goodbyeUntil.After(n.UnknownUntil) && known.goodbyeUntil.After(now) {
		n.UnknownUntil, n.Restart, n.Reason = known.goodbyeUntil, true, "restarting"
	}
}

// noteDrivers sets which drivers a live node had and cannot use any more. An agent that starts may have
// other drivers than the one before, but it also has those that it says do not work: without them it
// cannot look after its tasks, and does not get ready.
func (n *Node) noteDrivers(now time.Time) {
	had := slices.Collect(maps.Keys(n.known.drivers))
	if n.State == StateStarting {
		had = n.blamed()
	}
	drivers := make(map[string]time.Time, len(n.Drivers))
	for _, d := range n.Drivers {
		drivers[d] = time.Time{}
	}
	for _, d := range had {
		if slices.Contains(n.Drivers, d) {
			continue
		}
		since := n.known.drivers[d]
		if since.IsZero() {
			since = now
		}
		if n.Lost == nil {
			n.Lost = map[string]time.Time{}
		}
		drivers[d], n.Lost[d] = since, since
	}
	n.known.drivers = drivers
}

// blamed lists the drivers that the node says it cannot use.
func (n *Node) blamed() (drivers []string) {
	for _, fault := range strings.Split(n.Fault, "; ") {
		if driver, _, ok := strings.Cut(fault, ": "); ok && !strings.Contains(driver, " ") {
			drivers = append(drivers, driver)
		}
	}
	return drivers
}

// Goodbye remembers that a node stops and means to be back within that time. The connection has
// proved that from is the node that says so. Boot is the run of its agent that stops.
func (c *Core) Goodbye(from api.NodeID, boot string, within time.Duration, now time.Time) {
	if c.contacts[from] == nil && len(c.contacts) >= maxContacts || len(boot) > gossip.MaxKey {
		return
	}
	known := c.contact(from)
	known.goodbyeBoot, known.goodbyeUntil = boot, now.Add(min(within, 10*time.Minute))
}

// Alive lists the ids of the other nodes that are alive, in order. Unlike the other methods it may
// be called at any time.
func (c *Core) Alive() []string {
	var out []string
	for id, m := range members.Newest(c.cfg.Around.Members()) {
		if api.NodeID(id) == c.cfg.ID || m.Status != members.Alive {
			continue
		}
		if dead, _, _ := c.cfg.Around.Dead(id); !dead {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// GoneSince returns when a node was seen to go, or zero while it is alive.
func (c *Core) GoneSince(id api.NodeID) time.Time {
	m, known := members.Newest(c.cfg.Around.Members())[string(id)]
	dead, _, since := c.cfg.Around.Dead(string(id))
	switch {
	case id == c.cfg.ID:
		return time.Time{}
	case !known:
		return c.cfg.Started
	case m.Status != members.Alive:
		return m.Since
	case dead:
		return since
	}
	return time.Time{}
}

// Answers reports whether it is worth waiting for a node's answer to an award: it is alive, and
// more than gossip has reached it lately.
func (c *Core) Answers(id api.NodeID, now time.Time) bool {
	n := c.nodes(now)[id]
	return n != nil && n.Alive && !n.GossipOnly
}
