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

// A clone of a machine, or a restored backup, has the key of a node and old data. Of two live agents with one key, the one at the address
// in the node's member record is the original. The other one is a clone: it stops its containers, has no connections, and stays so over
// restarts until a user decides.
//
// An agent that starts at another address than the recorded one first checks whether the node lives on elsewhere. If it does not, the
// node has moved, and records its new address.
//
// Behind NAT, a clone in another home may have the very address of the original. Then the clone is the one that began on other hardware,
// or else the one that came second.

const (
	// originalWait is how long an agent at a new address and on other hardware waits for the original, whose agent may be
	// restarting. The other nodes wait a minute for that.
	originalWait = 75 * time.Second
	// tieWait is how long two agents that both have their own address on record wait for their tables to agree. Those of two
	// clusters of one never do.
	tieWait = 10 * time.Second
)

// CloneCheck owns the verdict whether this agent is the original of its node, and keeps a clone from acting.
type CloneCheck struct {
	*basis
	table   *Table
	machine *Machine
	phase   *Phase
	peers   *Peers

	standing standing
	clones   []members.Member // other agents that gossip knows to be clones
}

// Origin is what an agent finds out about itself before it begins to gossip, to tell whether it runs on a clone of its node's machine.
type Origin struct {
	Address  string // the address of the agent's gossip
	Dir      string // the data directory
	Clone    bool   // an earlier boot has found that this agent is a clone
	Original string // the address of the original, if Clone is set
	Foreign  bool   // the node has last acted on other hardware, or may have
}

// standing is whether this agent is the original or a clone among the agents with its node's key, and how far it is with finding out.
type standing struct {
	Origin
	is    members.Standing
	moved bool      // the agent began at another address than the recorded one, and no other member knows the new one yet
	since time.Time // when the check for an original began
	joins bool      // a user has asked this agent to join other machines, so it yields to a twin among them
	calls []string  // the addresses at which the original may be
	tied  time.Time // since when a twin claims to be the original although this agent's address is recorded

	newHardware bool // Origin.Foreign as the agent started; a check for clones does not clear it
	sameAddress bool // a twin answers that announces this agent's own address, and is not excluded
}

// SetOrigin tells the Core where the agent starts. It is called after the table was loaded. An agent at another address than the recorded
// one begins to check whether it is a clone. Without this call, the agent is the original.
func (c *CloneCheck) SetOrigin(o Origin) {
	c.standing = standing{Origin: o, is: members.Original, newHardware: o.Foreign}
	at := c.recordedAddress()
	switch {
	case o.Clone:
		c.standAs(members.Clone)
	case at != "" && at != o.Address:
		c.Begin(nil, c.cfg.Started)
		c.standing.Foreign = o.Foreign
	}
}

// Begin keeps the agent from acting until it knows whether another agent has its node's key, at the recorded address or
// in the cluster of one of the peers.
func (c *CloneCheck) Begin(peers []string, now time.Time) {
	s := &c.standing
	s.since = now
	s.calls = slices.Clone(peers)
	s.Foreign = false
	s.tied = time.Time{}
	s.joins = len(peers) > 0

	if at := c.recordedAddress(); at != "" && at != s.Address {
		s.calls, s.moved = append(s.calls, at), true
	}
	c.standAs(members.Checking)
}

// standAs sets whether this agent is the original, a clone, or still checking. The last two make the node unready.
func (c *CloneCheck) standAs(s members.Standing) {
	c.standing.is = s
	if s.Excluded() {
		c.phase.notReady = c.whyCloneMustWait()
	}
}

// Standing returns whether this agent is the original of its node, a clone, or still checking. For a clone it also returns the address of
// the original.
func (c *CloneCheck) Standing() (is members.Standing, original string) {
	return cmp.Or(c.standing.is, members.Original), c.standing.Original
}

// isExcluded reports whether this agent is a clone, or still checks whether it is.
func (c *CloneCheck) isExcluded() bool { return c.standing.is.Excluded() }

// OriginalAddresses returns the addresses at which this agent has to look for the original, while it checks whether it is a clone.
// Otherwise it returns nil.
func (c *CloneCheck) OriginalAddresses() []string {
	if c.standing.is != members.Checking {
		return nil
	}
	return c.standing.calls
}

// recordedAddress returns the address in this node's member record, or "". It asks the table, which the index may lag behind.
func (c *CloneCheck) recordedAddress() string {
	return record.MemberAddress(c.cfg.Cluster.Get(record.MemberKey(c.cfg.ID)))
}

// JudgeTwins decides whether this agent is the original or a clone, given its twins: the other agents with its node's key. Called is what
// [CloneCheck.OriginalAddresses] returned. The caller has tried these addresses before it listed the twins.
func (c *CloneCheck) JudgeTwins(twins []members.Twin, called []string, now time.Time) {
	s := &c.standing
	s.Address = c.cfg.Cluster.Address() // its port may have been chosen since
	if s.moved && s.is == members.Original && c.cfg.Cluster.EverSynced() && c.recordedAddress() == s.Address {
		s.moved = false
	}

	twins = slices.DeleteFunc(slices.Clone(twins), func(t members.Twin) bool { return !t.Answers })
	if len(twins) == 0 {
		s.tied = time.Time{}
	}

	s.sameAddress = slices.ContainsFunc(twins, func(t members.Twin) bool {
		return !t.Standing.Excluded() && t.GossipAddr().String() == s.Address
	})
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

// checked reports whether this agent has searched for an original long enough to conclude that it is no clone.
func (c *CloneCheck) checked(now time.Time) bool {
	waited := now.Sub(c.standing.since)
	if c.standing.Foreign && waited < originalWait {
		return false
	}

	// The original may have moved too, and the others know where.
	return c.table.Alone() || len(c.peers.Alive()) > 0 || waited >= c.cfg.Settle
}

// yieldsTo reports whether this agent has to count as a clone of t, a live agent with the same key.
func (c *CloneCheck) yieldsTo(t members.Member, now time.Time) bool {
	s := &c.standing
	if s.is == members.Checking {
		return !t.Standing.Excluded() || s.joins && t.Standing == members.Checking
	}
	if t.Standing.Excluded() {
		return false
	}
	if t.Standing == members.Unreported { // a clone of an earlier release records its own address
		return s.moved || c.recordedAddress() == ""
	}
	return c.losesAgainst(t, now)
}

// losesAgainst reports whether this agent yields to t when both claim to be the original. The address in the member
// record decides, and failing that, the agent that does not act yet or has started later yields first.
func (c *CloneCheck) losesAgainst(t members.Member, now time.Time) bool {
	s := &c.standing
	acts := t.Tags[world.TagState] != world.StateStarting
	yieldsFirst := acts && !c.phase.acts() || acts == c.phase.acts() && c.startedAfter(t)
	theirs := t.GossipAddr().String()
	recorded := c.recordedAddress()

	switch {
	case theirs == s.Address:
		// Neither agent knows the other's hardware. The waits are tieWait apart, so that the two never both yield.
		tied := s.tiedFor(now)
		if s.newHardware {
			return yieldsFirst || tied >= tieWait
		}
		return yieldsFirst && tied >= 2*tieWait
	case recorded == theirs:
		return true
	case recorded == s.Address:
		tied := s.tiedFor(now)
		if s.moved && acts {
			return tied >= tieWait
		}
		return yieldsFirst && tied >= 2*tieWait
	}
	return yieldsFirst
}

// tiedFor notes that the recorded address does not decide between this agent and a twin, and returns for how long that has been so.
func (s *standing) tiedFor(now time.Time) time.Duration {
	if s.tied.IsZero() {
		s.tied = now
	}
	return now.Sub(s.tied)
}

// startedAfter reports whether this agent started later than t. The ids of the boots break a tie.
func (c *CloneCheck) startedAfter(t members.Member) bool {
	return cmp.Or(cmp.Compare(c.cfg.Started.UnixMilli(), t.Started), cmp.Compare(c.cfg.Boot, t.Boot)) > 0
}

// whyCloneMustWait returns why this agent must not act as its node: it is a clone, or the check is still running. Otherwise it returns nil.
func (c *CloneCheck) whyCloneMustWait() *reason.Reason {
	s := c.standing
	switch {
	case s.is == members.Clone:
		return reason.New(reason.IsClone, c.cfg.Name, cmp.Or(s.Original, "another address"), reason.New(reason.CloneSteps, s.Dir))
	case s.is == members.Checking && s.Foreign:
		return reason.New(reason.AwaitsOriginal, originalWait, c.recordedAddress())
	case s.is == members.Checking:
		return reason.New(reason.ChecksKey)
	}
	return nil
}

// CloneError returns the error with which a clone answers a request to join a cluster. Original is the address of the agent that has the
// same key.
func (c *CloneCheck) CloneError(original string) error {
	return api.Errorf(api.JoinFailed, "%s", reason.New(reason.SameKey, original)).WithHint(reason.TryOwnKey, c.standing.Dir)
}

// twin returns another agent with this node's key that gossip takes for alive. An earlier run at this node's own address, or one that
// this process has ended, does not count: gossip has just not forgotten it yet. Only [CloneCheck.JudgeTwins] can tell a live agent with
// this node's address from an earlier run.
func (c *CloneCheck) twin() (members.Member, bool) {
	for _, m := range c.cfg.Cluster.Members() {
		otherAgent := m.ID == string(c.cfg.ID) && m.Boot != c.cfg.Boot && !slices.Contains(c.cfg.Ended, m.Boot)
		if otherAgent && m.Status == members.Alive && m.GossipAddr().String() != c.cfg.Cluster.Address() {
			return m, true
		}
	}
	return members.Member{}, false
}

// whyTwinned returns a reason while another live agent has this node's key and the original is not yet known. Otherwise it returns nil.
func (c *CloneCheck) whyTwinned() *reason.Reason {
	if c.standing.sameAddress {
		return reason.New(reason.HasTwin, c.standing.Address)
	}
	t, ok := c.twin()
	if !ok || c.recordedAddress() == c.cfg.Cluster.Address() && (c.cfg.Fresh || c.cfg.Cluster.EverSynced()) {
		return nil
	}
	return reason.New(reason.HasTwin, t.GossipAddr())
}

// addressToRecord returns the address for this node's member record, which currently has the address old. Recording a new address makes
// this agent the original. So the old address stays while another agent has the same key, and after a move until the first sync.
// Otherwise a disconnected clone would win when it reconnects.
func (c *CloneCheck) addressToRecord(old string) string {
	own := c.cfg.Cluster.Address()
	if own == old {
		return own
	}

	t, twinned := c.twin()
	if twinned && (t.Standing != members.Unreported || c.standing.moved) {
		return old
	}
	if c.standing.moved && !c.table.Alone() && !c.cfg.Cluster.EverSynced() {
		return old
	}
	return own
}

// MustStop lists the containers that have to be stopped because this agent is a clone, or is on other hardware and may be one.
func (c *CloneCheck) MustStop() (out []action.Container) {
	s := c.standing
	suspected := s.is == members.Checking && s.Foreign
	if s.is != members.Clone && !suspected {
		return nil
	}

	for _, container := range c.machine.listing.Containers {
		if container.State != runtime.Exited {
			out = append(out, container)
		}
	}
	return out
}

// SetClones says which other agents gossip knows to be clones. The list must not be changed afterwards.
func (c *CloneCheck) SetClones(all []members.Member) { c.clones = all }
