package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// durableDisks is how many disks make a write safe, where there are as many members.
const durableDisks = 3

// forgetAfter is how long a member can be absent before removals are forgotten without it, see
// Config.Forget.
const forgetAfter = 7 * 24 * time.Hour

// returnShare is the part of that time for which this node has to miss a member itself. After a power
// cut of a month, the members come back one by one.
const returnShare = 168

// Wake is called before every Turn. It reports whether the node may begin to act now: the caller
// then stores what has to be on disk first, and calls Begin.
//
// A node may act when it has compared its table with that of another node, when it has waited
// for other nodes in vain, or when it is the first of a new cluster.
func (c *Core) Wake(now time.Time) (begin bool) {
	c.noteStall(now)
	if !c.acts() {
		c.notice(c.nodes(now))
	}
	if !c.acts() && !c.listing.At.IsZero() {
		why := c.whyNotReady(now)
		c.notReady = cmp.Or(why, reason.New(reason.Starting))
		return why == nil
	}
	return false
}

// Begin lets the node act, unless what has to be on disk first could not be stored.
func (c *Core) Begin(now time.Time, stored error) {
	if stored != nil {
		c.notReady = reason.FromText(stored.Error())
		return
	}
	if c.stands.is.Apart() { // since Wake
		return
	}
	c.actsSince, c.notReady = now, nil
	clear(c.index.Displaced) // no agent has looked after these tasks, and their replacements have served
	c.log.WithField("after", now.Sub(c.cfg.Started).Round(time.Millisecond)).Info("ready")
}

// noteStall notes when the node looks. If it was stopped for a while, other nodes may have acted in
// its place, and it has yet to hear of that. So it waits as if it had just begun to act. A node
// that is late every time only waits once, or no node would act when all of them are slow.
func (c *Core) noteStall(now time.Time) {
	wall := now.Round(0) // the monotonic clock stands still while a machine sleeps
	late := wall.Sub(c.lastTick.at) > stoppedAfter
	if c.acts() && late && !c.lastTick.late {
		c.actsSince = now
	}
	if late { // what the members have promised may be over
		c.volumes.NoteStall(now)
	}
	c.lastTick.at, c.lastTick.late = wall, late
}

// whyNotReady says why this node must not act yet, or nil.
func (c *Core) whyNotReady(now time.Time) *reason.Reason {
	if why := cmp.Or(c.whyApart(), c.whyTwinned(), c.outdated(now), c.whyUncompared(now)); why != nil {
		return why
	}
	switch tooFar := c.tooFar(); {
	case c.cfg.Probation && !c.joined:
		return reason.New(reason.Unreachable)
	case c.cfg.Fresh || c.cfg.Cluster.EverSynced():
		return nil
	case tooFar != nil: // alone it would take nodes for dead that only speak another version
		return tooFar
	case len(c.index.Members) == 0 && c.loss != nil:
		return reason.New(reason.TableAwaited, c.loss.Dir)
	case len(c.index.Members) == 0:
		return reason.New(reason.ReachedNobody)
	case len(c.Alive()) > 0:
		return reason.New(reason.NotCompared)
	case now.Sub(c.cfg.Started) < c.cfg.Settle:
		return reason.New(reason.Settling)
	}
	return nil
}

// outdated says which member has to be upgraded before this node can act, or nil. It does so even if this node has
// compared tables with others: those of the second release still work with that member. A node that is not in
// the table is only left out, and so is one that came when nodes of this release acted already.
func (c *Core) outdated(now time.Time) *reason.Reason {
	for _, a := range c.cfg.Cluster.Apart() {
		m := c.index.Members[api.NodeID(a.Node.ID)]
		member := m != nil && !m.Removed || len(c.index.Members) == 0 // without a table, this node is about to join
		if !a.Outdated() || !member {
			continue
		}
		for id, n := range c.nodes(now) {
			if id != c.cfg.ID && n.Coordinates() && n.CanRead(record.Format) {
				return nil
			}
		}
		return reason.FromText(a.String())
	}
	return nil
}

// tooFar says which node this one cannot talk to, since their releases are too far apart, or nil.
func (c *Core) tooFar() *reason.Reason {
	for _, a := range c.cfg.Cluster.Apart() {
		if a.Involves(string(c.cfg.ID)) && !a.Outdated() {
			return reason.FromText(a.String())
		}
	}
	return nil
}

// Ready returns nil once this node acts, and until then an error that says why it does not.
func (c *Core) Ready() error { return world.NotReadyError(c.cfg.Name, c.notReady) }

// acts reports whether the node is ready. From then on it stays so, unless it turns out to be a clone.
func (c *Core) acts() bool { return c.notReady == nil }

// state returns the state that this node gossips about itself.
func (c *Core) state() string {
	switch m := c.index.Members[c.cfg.ID]; {
	case !c.acts():
		return world.StateStarting
	case c.departure.leaving:
		return world.StateLeaving
	case m != nil && m.Draining:
		return world.StateDraining
	}
	return world.StateReady
}

// WaitForNobody lets the node act without having seen others, as the first of a new cluster does.
func (c *Core) WaitForNobody() { c.cfg.Fresh = true }

// Started returns when this run of the agent began.
func (c *Core) Started() time.Time { return c.cfg.Started }

// Joined notes that other nodes can reach this one, which a node on probation waits for.
func (c *Core) Joined() { c.joined = true }

// Alone reports whether the table names no other member. It has to name this node, unless it was lost.
func (c *Core) Alone() bool {
	own := c.index.Members[c.cfg.ID]
	if own == nil && c.loss == nil || own != nil && own.Removed {
		return false
	}
	for id, m := range c.index.Members {
		if id != c.cfg.ID && !m.Removed {
			return false
		}
	}
	return true
}

// Disks returns how many disks make a write safe: those of three members, or of all if there are
// fewer. A node that is here and ready counts even if its member record has not arrived yet.
func (c *Core) Disks(now time.Time) int {
	n := 0
	for _, m := range c.index.Members {
		if !m.Removed {
			n++
		}
	}
	if n >= durableDisks {
		return durableDisks
	}
	for id, v := range c.nodes(now) {
		if c.index.Members[id] == nil && v.Coordinates() {
			n++
		}
	}
	return max(1, min(durableDisks, n))
}

// Members lists the members that must know of a removal before it is forgotten: all that have not
// left, and with whom a node of the cluster has compared tables in the last week. Heard says when that
// was, as [gossip.Meta] does, so it does not matter how often this node restarts.
func (c *Core) Members(heard map[string]int64, now time.Time) []gossip.Member {
	var nodes map[api.NodeID]*world.Node
	if now.Sub(c.cfg.Started) > c.cfg.Forget/returnShare { // before that, this node has missed nobody for so long
		nodes = c.nodes(now)
	}
	var out []gossip.Member
	for id, m := range c.index.Members {
		if m.Removed {
			continue
		}
		p := gossip.Member{ID: string(id), Joined: int64(m.Stamp.Major)}
		if n := nodes[id]; n != nil && id != c.cfg.ID && !n.Alive && now.Sub(n.AbsentSince) > c.cfg.Forget/returnShare &&
			now.UnixMilli()-max(heard[p.ID], p.Joined) > c.cfg.Forget.Milliseconds() {
			continue
		}
		out = append(out, p)
	}
	return out
}

// tickTime says when a node last ticked, so that it notices a stall.
type tickTime struct {
	at   time.Time // by the wall clock
	late bool      // that tick came after a stall
}
