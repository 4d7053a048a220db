package presence

import (
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/gossip/members"
)

// A suspected member refutes the suspicion once, and gossip repeats that for about a second. A node that misses the refutation keeps
// its suspicion: answered pings do not end it, and the member ignores an accusation that it has already refuted. Only an exchange of
// Serf's whole state corrects the node, so it starts one after its own pause, and when a member that Serf has given up still answers.

const (
	missedGossipAfter = time.Second // a timer that is later than this means that the node may have missed a refutation
	catchUpPeers      = 2           // how many members are asked after a pause; one of them may be pausing too

	// The state grows with the cluster, and on saturated hosts all nodes pause again and again.
	// The average time between two exchanges therefore grows with the cluster too.
	exchangeGapPerMember = 200 * time.Millisecond
	minExchangeGap       = time.Second
	exchangeBurst        = 2 * catchUpPeers
)

// catchUp exchanges state with some members if this node has paused. If the rate limit forbids that, a later call does it.
func (m *Membership) catchUp() {
	if !m.missedGossip.Load() || m.exchanges.Tokens() < catchUpPeers {
		return
	}
	m.missedGossip.Store(false)

	// The witnesses come from a map, so their order differs between calls.
	others := slices.DeleteFunc(m.witnessesOf(m.Self()), func(mem members.Member) bool { return m.isSilent(mem.ID) })
	for _, other := range others[:min(len(others), catchUpPeers)] {
		m.exchangeState(other)
	}
}

// exchangeState starts an exchange of Serf's state with a member, unless the rate limit forbids that.
func (m *Membership) exchangeState(mem members.Member) {
	gap := max(minExchangeGap, time.Duration(len(m.Newest()))*exchangeGapPerMember)
	m.exchanges.SetLimit(rate.Every(gap))
	if !m.exchanges.Allow() {
		return
	}

	// Close does not wait for the exchange, which cannot be interrupted. Serf's own Join would hold a lock meanwhile, and broadcast.
	go func() {
		address := serfName(mem.ID, mem.Boot) + "/" + mem.GossipAddr().String()
		if _, err := m.serf.Memberlist().Join([]string{address}); err != nil && m.closeCtx.Err() == nil {
			m.log.WithError(err).WithField("node", m.NameOf(mem.ID)).Debug("failed to exchange member lists with a node")
		}
	}()
}
