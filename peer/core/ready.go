package core

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// stallAfter is the gap between two ticks that counts as a stall of the agent: other nodes may have stepped in for it meanwhile.
const stallAfter = plan.PatienceMin

// Wake is called before every [Core.Tick]. It reports whether a node that is not ready yet may begin to act now: the caller then stores
// what has to be on disk first, and calls [Core.Begin].
//
// A node may act when it has compared its table with that of another node, when it has waited for other nodes in vain, or when it is the
// first of a new cluster.
func (c *Core) Wake(now time.Time) (begin bool) {
	c.noteStall(now)
	c.noteSyncs(now)
	if !c.acts() {
		c.rememberContacts(c.nodes(now))
	}
	if !c.acts() && !c.listing.At.IsZero() {
		why := c.whyNotReady(now)
		c.notReady = cmp.Or(why, reason.New(reason.Starting))
		return why == nil
	}
	return false
}

// Begin makes the node ready, after [Core.Wake] has returned true. Stored is the error of storing what has to be on disk first: unless it
// is nil, the node stays unready, and gives that as the reason.
func (c *Core) Begin(now time.Time, stored error) {
	if stored != nil {
		c.notReady = reason.FromText(stored.Error())
		return
	}
	if c.standing.is.Excluded() { // since Wake
		return
	}
	c.actsSince, c.notReady = now, nil
	c.noteSyncs(now)
	c.yieldToStarted(now)
	c.recallDisplaced(now)
	c.log.WithField("after", now.Sub(c.cfg.Started).Round(time.Millisecond)).Info("ready")
}

// tickTime says when a node last ticked, so that it notices a stall.
type tickTime struct {
	at   time.Time // by the wall clock
	late bool      // that tick came after a stall
}

// noteStall notes the time of a tick, and whether the agent's process has not run for a while before it. After such a stall, other nodes
// may have acted in this one's place, and it has yet to hear of that. So it catches up, and waits as if it had just become ready.
// A node that is late at every tick waits only once, or no node would act when all of them are slow.
func (c *Core) noteStall(now time.Time) {
	c.viewState.catchUp = c.catchUpAt(now)
	late := c.stallBefore(now) > 0
	if c.acts() && late && !c.lastTick.late {
		c.actsSince = now
	}
	if late { // the grants of volume leases may have expired
		c.volumes.NoteStall(now)
	}
	c.lastTick.at, c.lastTick.late = now.Round(0), late
}

// stallBefore returns the time since the last tick if that counts as a stall, and otherwise 0.
func (c *Core) stallBefore(now time.Time) time.Duration {
	wall := now.Round(0) // the monotonic clock stands still while a machine sleeps
	if gap := wall.Sub(c.lastTick.at); gap > stallAfter {
		return gap
	}
	return 0
}

// whyNotReady returns why this node must not act yet, or nil.
func (c *Core) whyNotReady(now time.Time) *reason.Reason {
	if why := cmp.Or(c.whyApart(), c.whyTwinned(), c.outdated(now), c.whyUncompared(now)); why != nil {
		return why
	}
	tooFar := c.tooFar()
	switch {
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

// outdated returns the reason that a member runs version 0.1.0 and has to be upgraded before this node can act, or nil. That holds
// even if this node has compared tables with others, since nodes of version 0.2.0 still work with that member. An outdated node
// holds nobody up if it is no member, or if nodes of this release act already.
func (c *Core) outdated(now time.Time) *reason.Reason {
	for _, a := range c.cfg.Cluster.Apart() {
		m := c.index.Members[api.NodeID(a.Node.ID)]
		member := m != nil && !m.Removed || len(c.index.Members) == 0 // without a table, this node is about to join
		if !a.Outdated() || !member {
			continue
		}
		for id, n := range c.nodes(now) {
			if id != c.cfg.ID && n.Coordinates() && n.CanRead(api.FormatThree) {
				return nil
			}
		}
		return reason.FromText(a.String())
	}
	return nil
}

// tooFar returns the reason that this node cannot talk to another one, since their releases are too far apart, or nil.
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

// acts reports whether the node is ready: it plans, bids and runs tasks. It stays so, unless it turns out to be a clone.
func (c *Core) acts() bool { return c.notReady == nil }

// state returns the state that this node gossips about itself.
func (c *Core) state() string {
	m := c.index.Members[c.cfg.ID]
	switch {
	case !c.acts():
		return world.StateStarting
	case c.departure.leaving:
		return world.StateLeaving
	case m != nil && m.Draining:
		return world.StateDraining
	}
	return world.StateReady
}

// WaitForNobody lets the node become ready without having seen other nodes, as the first of a new cluster does.
func (c *Core) WaitForNobody() { c.cfg.Fresh = true }

// Started returns when this boot of the agent began.
func (c *Core) Started() time.Time { return c.cfg.Started }

// NoteJoined notes that other nodes can reach this one. With Config.Probation, the node does not act before that.
func (c *Core) NoteJoined() { c.joined = true }
