package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
)

// A slow machine is busy with other work, and lets its agent run only for short moments between stalls.

const (
	longestStall = 6 * time.Second        // the longest stall of an agent on a slow machine
	longestRun   = 200 * time.Millisecond // the longest time that the agent runs between two stalls
	lateFrom     = 125 * time.Millisecond // after a longer stall, the agent doubts gossip
)

// load says how slow a machine is.
type load struct {
	until time.Duration // when the load ends; 0 if there is none
	worst time.Duration // the longest stall of the agent
	ran   time.Duration // when the agent last ran
}

// slowDown makes a host slow for the time d. Everything that its agent does or hears, and its timers, come late by up to worst.
func (h *host) slowDown(worst, d time.Duration) {
	s, begun := h.sim, h.load.until > 0
	h.load.until, h.load.worst = max(h.load.until, s.now+d), worst
	if begun {
		return
	}
	var still func()
	still = func() {
		if s.now >= h.load.until || s.chaosOver {
			h.load = load{}
			return
		}
		h.load.ran = s.now
		took := s.between(h.load.worst/10, h.load.worst)
		h.stopped = max(h.stopped, s.now+took)
		s.after(took, func() {
			if h.awake() {
				h.agent.comesLate(took)
			}
			s.after(s.between(longestRun/10, longestRun), still)
		})
	}
	still()
}

// comesLate does to the gossip of an agent what a stall does: its timers run out before it reads the messages that arrived in the
// meantime.
func (a *agent) comesLate(by time.Duration) {
	a.doubts.RecordLateness(a.now(), by)
	if a.misses() {
		a.viewChanged()
	} else {
		a.view()
	}
}

// spares reports whether a member that gossip calls dead still counts as alive, because this agent has stalled itself.
func (a *agent) spares(m *members.Member) bool {
	spared, round := a.doubts.Failed(m.Boot, lateFrom)
	if round != 0 {
		a.pingUntilSilent(api.NodeID(m.ID), m.Boot, round)
	}
	return spared
}

// pingUntilSilent pings a member once a second until it does not answer, or until gossip has heard
// of it.
func (a *agent) pingUntilSilent(id api.NodeID, boot string, round uint64) {
	a.pingPort(id, a.doubts.PingTimeout(), func(answers bool) {
		if a.doubts.PingDone(boot, round, answers) {
			a.after(time.Second, func() { a.pingUntilSilent(id, boot, round) })
		}
	})
}

// slack returns how much longer the disk and the engine take than on other hosts.
func (h *host) slack() time.Duration { return h.load.worst / 4 }

// heard returns when others last heard a host, if the network let them. A slow host answers now and
// then.
func (h *host) heard() time.Duration {
	switch {
	case h.awake():
		return h.sim.now
	case h.agent != nil && h.load.until > 0:
		return h.load.ran
	}
	return h.sim.now - detection
}

// drawLate draws by how many milliseconds a slow machine delays its agent at most.
func drawLate(rng *rand.Rand, most time.Duration) int {
	return 100 + rng.IntN(int(most.Milliseconds())-100)
}
