package presence

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// pingInterval is the time between pings of a member that Serf has declared failed but that still answers.
const pingInterval = time.Second

// minPingTimeout is how long such a ping waits if this node is not overloaded.
const minPingTimeout = 400 * time.Millisecond

// measureLateness regularly records how late a timer fires, until ctx ends. The pulses and the dead members are checked on the same
// timer, so that they cost no wakeup.
func (m *Membership) measureLateness(ctx context.Context, every time.Duration) {
	pulses := pulseWatch{m: m, pulses: map[network.Conn]p2p.Pulse{}, lastMiss: map[peer.ID]missedBeat{}}
	timer := time.NewTimer(every)
	defer timer.Stop()
	for {
		pause := timing.OnGrid(every)
		due := time.Now().Add(pause)
		m.timerDue.Store(&due)
		timer.Reset(pause)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		m.noteLateness()
		m.catchUp()
		pulses.look(ctx)
		m.watchHalts(ctx)
	}
}

// noteLateness records how overdue the timer of measureLateness is. After a pause, all timers fire in
// any order, so a decision that depends on the lateness has to call this first.
func (m *Membership) noteLateness() {
	due := m.timerDue.Load()
	if due == nil {
		return
	}

	late := time.Since(*due)
	m.overload.RecordLateness(time.Now(), late)
	if late > missedGossipAfter {
		m.missedGossip.Store(true)
	}
}

// lateThreshold returns how late a timer must fire for this node to count as overloaded. From there on, its own
// delay may be why probes of other nodes time out.
func (m *Membership) lateThreshold() time.Duration {
	return m.cfg.Profile.memberlist().ProbeTimeout / 4
}

// Lateness returns the longest time by which this node's timers have recently been late, including a pause that has only just ended.
func (m *Membership) Lateness() time.Duration {
	m.noteLateness()
	return m.overload.Lateness()
}

// IsOverloaded reports whether this node is overloaded: one of its timers recently fired later than lateThreshold.
func (m *Membership) IsOverloaded() bool { return m.overload.Lateness() > m.lateThreshold() }

// keepAlive reports whether a member that Serf has just declared failed still counts as alive, because this node has to ping it first.
// It does so if it is overloaded, or if the member is not silent: after a stall, that may just have missed the suspicion. Across NAT,
// heartbeats serve that purpose. The caller holds m.mu.
func (m *Membership) keepAlive(mem members.Member) bool {
	if m.closeCtx.Err() != nil {
		return true // a node that is closing declares nobody failed
	}

	m.noteLateness()
	threshold := m.lateThreshold()
	if m.cfg.Profile == ProfileLAN && !m.isSilent(mem.ID) && !m.CrossesNAT(mem.ID) {
		threshold = -1 // any lateness exceeds it
	}
	spared, round := m.overload.Failed(serfName(mem.ID, mem.Boot), threshold)
	if round != 0 {
		m.log.WithField("node", m.NameOf(mem.ID)).WithField("late", m.overload.Lateness()).
			Info("a node appears to have failed; pinging it again")
		m.tasks.Go(func() { m.pingUntilSilent(mem, round) })
	}
	return spared
}

// pingUntilSilent pings a member until it does not answer, or until Serf has heard of it again.
func (m *Membership) pingUntilSilent(mem members.Member, round uint64) {
	for {
		timeout := max(m.overload.PingTimeout(), minPingTimeout)
		ctx, cancel := context.WithTimeout(m.closeCtx, timeout)
		answered := m.ping(ctx, mem) == members.ProbeOpen
		cancel()

		// A ping proves nothing if this node has paused for its whole timeout. The timeout has a cap, which limits the repetitions.
		m.noteLateness()
		hasPaused := m.overload.Lateness() > timeout && m.overload.PingTimeout() > timeout
		if !answered && hasPaused {
			continue
		}

		if !m.overload.PingDone(serfName(mem.ID, mem.Boot), round, answered) {
			wakeUp(m.serfChanged)
			return
		}

		m.exchangeState(mem)
		if !timing.Sleep(m.closeCtx, pingInterval) {
			return
		}
	}
}
