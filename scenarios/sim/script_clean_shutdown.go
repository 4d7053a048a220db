package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/planted"
)

// This script shuts down a host cleanly. Its stateless tasks have to run elsewhere within three
// seconds, and its other tasks get no spare.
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

		// With odd seeds, the only node for the spare can be falsely silent.
		if p.Seed%2 == 0 {
			p.addWrite(at+3*time.Second, 0, "served", "web", 2)
		}
	},
	steps: map[string]func(*Sim, *host, Step){"shutdown": shutDown, "served": checkServed},
	bugs: []Bug{
		plant("wait-for-reboot", "stateless tasks do not wait for a host that was shut down", core.Faults{Bug: planted.AwaitsStoppedHost}),
	},
})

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
