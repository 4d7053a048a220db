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

// A cloned host or a restored backup has a node's key, but outdated data. If two live agents share a key, the agent at the address in
// the node's member record is the original. The other is a clone: it stops its containers and stays disconnected, even across restarts,
// until a user intervenes.
//
// An agent that starts at a different address than the recorded one first checks whether the node is still running elsewhere. If not,
// the node has moved, and the agent records its new address.
//
// Behind NAT, a clone on another network can have the same address as the original. In that case the clone is the agent that started on
// different hardware or, failing that, the agent that started later.

const (
	// originalWait is how long an agent with a new address and different hardware waits for the original, which may be restarting. It
	// exceeds the minute that other nodes wait for a restart.
	originalWait = 75 * time.Second
	// tieWait is how long two agents that each find their own address in the member record wait for their tables to converge. The
	// tables of two single-node clusters never converge.
	tieWait = 10 * time.Second
)

// CloneCheck determines whether this agent is the original for its node or runs on a copy of the node's disk. It keeps a clone from
// acting.
type CloneCheck struct {
	*basis
	table   *Table
	machine *Machine
	phase   *Phase
	peers   *Peers

	standing standing
	clones   []members.Member // other agents that gossip knows to be clones
}

// Origin is what an agent knows about itself before it starts gossiping. It is used to detect whether the agent runs on a cloned host.
type Origin struct {
	Address  string // the address of the agent's gossip
	Dir      string // the data directory
	Clone    bool   // an earlier boot has found that this agent is a clone
	Original string // the address of the original, if Clone is set
	Foreign  bool   // the node last ran, or may have run, on different hardware
}

// standing holds the progress and result of the clone check. A twin is another agent with the same node key.
type standing struct {
	Origin
	is    members.Standing
	moved bool      // the agent began at another address than the recorded one, and no other member knows the new one yet
	since time.Time // when the check for an original began
	joins bool      // a user has asked this agent to join other machines, so it yields to a twin among them
	calls []string  // the addresses at which the original may be
	tied  time.Time // when a conflict began that the recorded address does not settle

	newHardware bool // Origin.Foreign as the agent started; a check for clones does not clear it
	sameAddress bool // a responsive twin that acts as the node announces this agent's address
}

// SetOrigin records where the agent is starting, and begins a clone check if its address differs from the one in its member record. It
// must be called after the table is loaded. If it is never called, the agent counts as the original.
func (c *CloneCheck) SetOrigin(origin Origin) {
	c.standing = standing{Origin: origin, is: members.Original, newHardware: origin.Foreign}
	recorded := c.recordedAddress()
	switch {
	case origin.Clone:
		c.setStanding(members.Clone)
	case recorded != "" && recorded != origin.Address:
		c.Begin(nil, c.cfg.Started)

		// Begin has cleared this flag.
		c.standing.Foreign = origin.Foreign
	}
}

// Begin starts a clone check. The agent does not act until it knows whether another agent has the same node key, either at the recorded
// address or in the cluster of one of the given peers.
func (c *CloneCheck) Begin(peers []string, now time.Time) {
	s := &c.standing
	s.since = now
	s.calls = slices.Clone(peers)
	s.Foreign = false
	s.tied = time.Time{}
	s.joins = len(peers) > 0

	if recorded := c.recordedAddress(); recorded != "" && recorded != s.Address {
		s.calls, s.moved = append(s.calls, recorded), true
	}
	c.setStanding(members.Checking)
}

// setStanding sets whether this agent is the original, a clone, or still checking. The last two make the node unready.
func (c *CloneCheck) setStanding(s members.Standing) {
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

// isExcluded reports whether this agent must not act, because it is a clone or the clone check is still running.
func (c *CloneCheck) isExcluded() bool { return c.standing.is.Excluded() }

// OriginalAddresses returns the addresses at which to look for the original agent. It returns nil unless a clone check is running.
func (c *CloneCheck) OriginalAddresses() []string {
	if c.standing.is != members.Checking {
		return nil
	}
	return c.standing.calls
}

// recordedAddress returns the address in this node's member record, or "". It reads the table directly, because the index may lag
// behind.
func (c *CloneCheck) recordedAddress() string {
	return record.MemberAddress(c.cfg.Cluster.Get(record.MemberKey(c.cfg.ID)))
}

// JudgeTwins decides whether this agent is the original or a clone, given its twins: the other agents with the same node key. The
// caller must dial the addresses from [CloneCheck.OriginalAddresses] before listing the twins, and pass them as the dialed addresses.
func (c *CloneCheck) JudgeTwins(twins []members.Twin, dialed []string, now time.Time) {
	s := &c.standing
	s.Address = c.cfg.Cluster.Address() // the port may have been assigned after startup
	if s.moved && s.is == members.Original && c.cfg.Cluster.EverSynced() && c.recordedAddress() == s.Address {
		// The new address is recorded and synced, so the move is complete.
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
			c.setStanding(members.Clone)
		}
	}

	// If several agents are checking, the one that started first decides first.
	olderTwinChecking := slices.ContainsFunc(twins, func(t members.Twin) bool {
		return t.Standing == members.Checking && c.startedAfter(t.Member)
	})
	if s.is == members.Checking && !olderTwinChecking && slices.Equal(dialed, s.calls) && c.searchedLongEnough(now) {
		c.setStanding(members.Original)
	}
}

// searchedLongEnough reports whether this agent has searched for an original long enough to conclude that it is not a clone.
func (c *CloneCheck) searchedLongEnough(now time.Time) bool {
	waited := now.Sub(c.standing.since)
	if c.standing.Foreign && waited < originalWait {
		return false
	}

	// The original may have moved as well, and other members would know where. Wait to reach one, if there are any.
	return c.table.Alone() || len(c.peers.Alive()) > 0 || waited >= c.cfg.Settle
}

// yieldsTo reports whether this agent must consider itself a clone of the twin, a live agent with the same node key.
func (c *CloneCheck) yieldsTo(twin members.Member, now time.Time) bool {
	s := &c.standing
	if s.is == members.Checking {
		// Yield to any active twin. An agent that is joining a cluster also yields to a twin that is still checking.
		return !twin.Standing.Excluded() || s.joins && twin.Standing == members.Checking
	}
	if twin.Standing.Excluded() {
		return false
	}
	if twin.Standing == members.Unreported {
		// The twin runs an older release, which records its own address even if it is a clone. The recorded address cannot decide.
		return s.moved || c.recordedAddress() == ""
	}
	return c.losesAgainst(twin, now)
}

// losesAgainst reports whether this agent is the clone when it and a twin with the same key both claim to be the original. The address
// in the member record decides. If that is inconclusive, an agent that is not ready yet yields to one that is, and otherwise the agent
// that started later yields.
func (c *CloneCheck) losesAgainst(twin members.Member, now time.Time) bool {
	s := &c.standing
	twinReady := twin.Tags[world.TagState] != world.StateStarting
	yieldsFirst := twinReady && !c.phase.isOperating() || twinReady == c.phase.isOperating() && c.startedAfter(twin)
	twinAddress := twin.GossipAddr().String()
	recorded := c.recordedAddress()

	switch {
	case twinAddress == s.Address:
		// Neither agent knows the other's hardware. The waits are tieWait apart, so that the two never both yield.
		tied := s.tiedFor(now)
		if s.newHardware {
			return yieldsFirst || tied >= tieWait
		}
		return yieldsFirst && tied >= 2*tieWait
	case recorded == twinAddress:
		return true
	case recorded == s.Address:
		// The twin's table may name the twin's address instead. Give the tables time to converge.
		tied := s.tiedFor(now)
		if s.moved && twinReady {
			return tied >= tieWait
		}
		return yieldsFirst && tied >= 2*tieWait
	}
	return yieldsFirst
}

// tiedFor returns how long the conflict with a twin has been undecided. The first call starts the timer.
func (s *standing) tiedFor(now time.Time) time.Duration {
	if s.tied.IsZero() {
		s.tied = now
	}
	return now.Sub(s.tied)
}

// startedAfter reports whether this agent started later than the twin. Boot IDs break a tie.
func (c *CloneCheck) startedAfter(twin members.Member) bool {
	return cmp.Or(cmp.Compare(c.cfg.Started.UnixMilli(), twin.Started), cmp.Compare(c.cfg.Boot, twin.Boot)) > 0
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

// CloneError returns the error that a clone reports when asked to join a cluster. The argument is the address of the original agent.
func (c *CloneCheck) CloneError(original string) error {
	return api.Errorf(api.JoinFailed, "%s", reason.New(reason.SameKey, original)).WithHint(reason.TryOwnKey, c.standing.Dir)
}

// twin returns another agent with this node's key that gossip considers alive. It ignores boots that this process has ended and boots
// at this node's own address, which gossip may simply not have expired yet. Only [CloneCheck.JudgeTwins] can distinguish a live agent
// at the same address from a previous boot.
func (c *CloneCheck) twin() (members.Member, bool) {
	for _, m := range c.cfg.Cluster.Members() {
		otherAgent := m.ID == string(c.cfg.ID) && m.Boot != c.cfg.Boot && !slices.Contains(c.cfg.Ended, m.Boot)
		if otherAgent && m.Status == members.Alive && m.GossipAddr().String() != c.cfg.Cluster.Address() {
			return m, true
		}
	}
	return members.Member{}, false
}

// whyDuplicateKey returns a reason while another live agent has this node's key and the original is not yet known. Otherwise it returns
// nil.
func (c *CloneCheck) whyDuplicateKey() *reason.Reason {
	if c.standing.sameAddress {
		return reason.New(reason.DuplicateKey, c.standing.Address)
	}
	t, ok := c.twin()
	if !ok || c.recordedAddress() == c.cfg.Cluster.Address() && (c.cfg.Fresh || c.cfg.Cluster.EverSynced()) {
		return nil
	}
	return reason.New(reason.DuplicateKey, t.GossipAddr())
}

// addressToRecord returns the address to store in this node's member record, given the currently recorded one. Recording a new address
// makes this agent the original. The old address is therefore kept while another agent has the same key, and after a move until the
// first sync. Otherwise a disconnected clone would win when it reconnects.
func (c *CloneCheck) addressToRecord(recorded string) string {
	current := c.cfg.Cluster.Address()
	if current == recorded {
		return current
	}

	t, twinned := c.twin()
	if twinned && (t.Standing != members.Unreported || c.standing.moved) {
		return recorded
	}
	if c.standing.moved && !c.table.Alone() && !c.cfg.Cluster.EverSynced() {
		return recorded
	}
	return current
}

// MustStop returns the containers that must be stopped because this agent is a clone, or is suspected of being one because it started
// on different hardware.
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

// SetClones records the other agents that gossip reports as clones. The caller must not modify the list afterward.
func (c *CloneCheck) SetClones(all []members.Member) { c.clones = all }
