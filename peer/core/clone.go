package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A clone of a machine, or a restored backup, has the key of a node and old data. Of two live agents with one key, the one at the
// address in the node's member record is the original. The other one is a clone: it stops its containers, has no connections, and
// stays so over restarts until a person decides.
//
// An agent that starts at another address than the recorded one first checks whether the node lives on elsewhere. If it does
// not, the node has moved, and records its new address.

const (
	// originalWait is how long an agent at a new address and on other hardware waits for the original, whose agent may be
	// restarting. The other nodes wait a minute for that.
	originalWait = 75 * time.Second
	// tieWait is how long two agents that both have their own address on record wait for their tables to agree. Those of two
	// clusters of one never do.
	tieWait = 10 * time.Second
)

// Origin is what an agent finds out about itself before it begins to gossip.
type Origin struct {
	Address  string // of its gossip
	Dir      string // the data directory
	Clone    bool   // an earlier run has met the original
	Original string // the address of the original, if Clone is set
	Foreign  bool   // the node has last acted on other hardware, or may have
}

// standing is how this agent stands to other agents with its key.
type standing struct {
	Origin
	is    members.Standing
	moved bool      // it began at another address than the recorded one, and no other member knows the new one yet
	since time.Time // of the check
	joins bool      // a person has asked it to join other machines, so it stands back for these
	calls []string  // where the original may be
	tied  time.Time // since when an original answers although this agent has its own address on record
}

// SetOrigin says where the agent starts, after the table was loaded. Without it, the agent is the original.
func (c *Core) SetOrigin(o Origin) {
	c.stands = standing{Origin: o, is: members.Original}
	switch at := c.recorded(); {
	case o.Clone:
		c.standAs(members.Clone)
	case at != "" && at != o.Address:
		c.Check(nil, c.cfg.Started)
		c.stands.Foreign = o.Foreign
	}
}

// Check has the agent stand back until it knows whether another one has its key, at the recorded address or in a cluster at
// one of the peers.
func (c *Core) Check(peers []string, now time.Time) {
	s := &c.stands
	s.since, s.calls, s.Foreign, s.tied = now, slices.Clone(peers), false, time.Time{}
	s.joins = len(peers) > 0
	if at := c.recorded(); at != "" && at != s.Address {
		s.calls, s.moved = append(s.calls, at), true
	}
	c.standAs(members.Checking)
}

func (c *Core) standAs(s members.Standing) {
	if c.stands.is = s; s.Apart() {
		c.notReady = c.whyApart()
	}
}

// Standing returns whether this agent counts as its node. For a clone it also returns the address of the original.
func (c *Core) Standing() (is members.Standing, original string) {
	return cmp.Or(c.stands.is, members.Original), c.stands.Original
}

// ToCall returns the addresses at which an agent that checks has to look for the original.
func (c *Core) ToCall() []string {
	if c.stands.is != members.Checking {
		return nil
	}
	return c.stands.calls
}

// recorded returns the address in this node's member record, or "". It asks the table, which the index may lag behind.
func (c *Core) recorded() string {
	return record.AddressIn(c.cfg.Cluster.Get(record.MemberKey(c.cfg.ID)))
}

// JudgeTwins decides how this agent stands, given the other agents with its key. Called is what ToCall returned, and the caller
// has tried these addresses before it looked for twins.
func (c *Core) JudgeTwins(twins []members.Twin, called []string, now time.Time) {
	s := &c.stands
	s.Address = c.cfg.Cluster.Address() // its port may have been chosen since
	if s.moved && s.is == members.Original && c.cfg.Cluster.EverSynced() && c.recorded() == s.Address {
		s.moved = false
	}
	twins = slices.DeleteFunc(slices.Clone(twins), func(t members.Twin) bool { return !t.Answers })
	if len(twins) == 0 {
		s.tied = time.Time{}
	}
	for _, t := range twins {
		if s.is != members.Clone && c.yieldsTo(t.Member, now) {
			s.Original = t.GossipAddr().String()
			c.standAs(members.Clone)
		}
	}
	waits := slices.ContainsFunc(twins, func(t members.Twin) bool { return t.Standing == members.Checking && c.startedAfter(t.Member) })
	if s.is == members.Checking && !waits && slices.Equal(called, s.calls) && c.checked(now) {
		c.standAs(members.Original)
	}
}

// checked reports whether an agent that has found no original has looked long enough.
func (c *Core) checked(now time.Time) bool {
	waited := now.Sub(c.stands.since)
	if c.stands.Foreign && waited < originalWait {
		return false
	}
	return c.Alone() || len(c.Alive()) > 0 || waited >= c.cfg.Settle // the original may have moved too, and the others know where
}

// yieldsTo reports whether this agent is a clone of one that answers.
func (c *Core) yieldsTo(t members.Member, now time.Time) bool {
	s := &c.stands
	if s.is == members.Checking {
		return !t.Standing.Apart() || s.joins && t.Standing == members.Checking
	}
	if t.Standing.Apart() {
		return false
	}
	if t.Standing == members.Unsaid { // a clone of an earlier release records its own address
		return s.moved || c.recorded() == ""
	}
	acts := t.Tags[world.TagState] != world.StateStarting
	first := acts && !c.acts() || acts == c.acts() && c.startedAfter(t)
	switch c.recorded() {
	case t.GossipAddr().String():
		return true
	case s.Address:
		if s.tied.IsZero() {
			s.tied = now
		}
		return s.moved && acts && now.Sub(s.tied) >= tieWait || first && now.Sub(s.tied) >= 2*tieWait
	}
	return first
}

func (c *Core) startedAfter(t members.Member) bool {
	return cmp.Or(cmp.Compare(c.cfg.Started.UnixMilli(), t.Started), cmp.Compare(c.cfg.Boot, t.Boot)) > 0
}

// whyApart says why this agent does not count as its node, or nil.
func (c *Core) whyApart() *reason.Reason {
	switch s := c.stands; {
	case s.is == members.Clone:
		return reason.New(reason.IsClone, c.cfg.Name, cmp.Or(s.Original, "another address"), reason.New(reason.CloneSteps, s.Dir))
	case s.is == members.Checking && s.Foreign:
		return reason.New(reason.AwaitsOriginal, originalWait, c.recorded())
	case s.is == members.Checking:
		return reason.New(reason.ChecksKey)
	}
	return nil
}

// CloneError returns the error of a request to join for an agent whose original runs at that address.
func (c *Core) CloneError(original string) error {
	return api.Errorf(api.JoinFailed, "%s", reason.New(reason.SameKey, original)).WithHint(reason.TryOwnKey, c.stands.Dir)
}

// twin returns another agent with this node's key that gossip takes for alive. An earlier run at this node's own address, or one
// that this process has ended, does not count: gossip has just not forgotten it yet.
func (c *Core) twin() (members.Member, bool) {
	for _, m := range c.cfg.Cluster.Members() {
		if m.ID == string(c.cfg.ID) && m.Boot != c.cfg.Boot && m.Status == members.Alive && !slices.Contains(c.cfg.Ended, m.Boot) && m.GossipAddr().String() != c.cfg.Cluster.Address() {
			return m, true
		}
	}
	return members.Member{}, false
}

// whyTwinned says that this agent has to wait until it is decided whether it or another one is the node, or nil.
func (c *Core) whyTwinned() *reason.Reason {
	t, ok := c.twin()
	if !ok || c.recorded() == c.cfg.Cluster.Address() && (c.cfg.Fresh || c.cfg.Cluster.EverSynced()) {
		return nil
	}
	return reason.New(reason.HasTwin, t.GossipAddr())
}

// addressToRecord returns the address for this node's member record, which has old now. A new one makes this agent the original.
// So it is not recorded beside a twin, nor before another member was met: a clone that is cut off would win once it is back.
func (c *Core) addressToRecord(old string) string {
	own := c.cfg.Cluster.Address()
	if own == old {
		return own
	}
	t, twinned := c.twin()
	if twinned && (t.Standing != members.Unsaid || c.stands.moved) || c.stands.moved && !c.Alone() && !c.cfg.Cluster.EverSynced() {
		return old
	}
	return own
}

// MustStop lists the containers that run although this agent is a clone, or is on other hardware and may be one.
func (c *Core) MustStop() (out []action.Container) {
	if s := c.stands; s.is != members.Clone && (s.is != members.Checking || !s.Foreign) {
		return nil
	}
	for _, h := range c.listing.Containers {
		if h.State != runtime.Exited {
			out = append(out, h)
		}
	}
	return out
}

// SetClones says which other agents gossip knows to be clones. The list must not be changed afterwards.
func (c *Core) SetClones(all []members.Member) { c.clones = all }
