package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const spareWithin = 3 * time.Second

// This script shuts down a host cleanly. Its stateless tasks have to run elsewhere within
// spareWithin, and its other tasks get no spare.
var _ = register(Script{
	Name: "clean-shutdown",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		p.addWrite(at, 0, "submit", "web", 2)
		p.addWrite(at, 0, "submit", jobAnonymous, 1)
		p.addWrite(at, 0, "submit", "freeze", 2)

		at += 10 * time.Second
		p.addOf(at, "owner", "web", "shutdown", time.Duration(5+rng.IntN(30))*time.Second)
		p.addWrite(at+spareWithin, 0, "served", "web", 2)
	},
	steps: map[string]func(*Sim, *host, Step){"shutdown": shutDown, "served": checkSpareRuns},
})

// checkSpareRuns is checkServed, unless false silences since the shutdown may have left no node for the spare. A silent node gets none.
func checkSpareRuns(s *Sim, h *host, st Step) {
	for at := s.now - spareWithin; at < s.now; at += liePeriod / 2 {
		for _, observer := range s.hosts {
			if observer.agent != nil && observer.agent.liesAboutAll(at) {
				return
			}
		}
	}
	checkServed(s, h, st)
}

// liesAboutAll reports whether the agent falsely takes every other running node for silent at a time.
func (a *agent) liesAboutAll(at time.Duration) bool {
	for _, other := range a.sim.hosts {
		if other != a.host && other.agent != nil && !a.liesAbout(other.id, at) {
			return false
		}
	}
	return true
}

// shutDown reboots a host whose agent knows that, and tells the other nodes.
func shutDown(s *Sim, h *host, st Step) {
	self, boot := h.agent.id, h.agent.boot
	for _, id := range h.agent.core.Peers.Alive() {
		h.agent.send(api.NodeID(id), func(dst *agent) {
			dst.core.Peers.NoteRestartAnnouncement(self, boot, time.Minute, dst.now())
			dst.core.Peers.NoteHostShutdown(self)
			dst.tickSoon()
		})
	}
	s.after(20*time.Millisecond, h.crash)
	s.after(st.For, h.boot)
}
