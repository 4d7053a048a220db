package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This script stops the agent of a single worker's host in good order, and leaves it stopped. No second instance may start. Once the host
// has rebooted, another one must run the worker.
var _ = register(Script{
	Name: "stopped-agent",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, oneInstance: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobWorker, 1)

		at += 8 * time.Second
		stoppedFor := time.Duration(70+rng.IntN(60)) * time.Second
		p.addOf(at, "owner", jobWorker, "stopagent", stoppedFor)

		at += stoppedFor + 20*time.Second
		p.addWrite(at, rng.IntN(p.Nodes), "expect", jobWorker, 1)
		p.overtime = at
	},
	steps: map[string]func(*Sim, *host, Step){"stopagent": stopAgent, "expect": expectRunning},
})

// stopAgent ends the agent of a host, which tells the others that its tasks keep running. After st.For, the host reboots without an agent.
func stopAgent(s *Sim, h *host, st Step) {
	self, boot := h.agent.id, h.agent.boot
	h.sayGoodbye()
	for _, id := range h.agent.core.Peers.Alive() {
		h.agent.send(api.NodeID(id), func(dst *agent) { dst.link(self).stoppedBoot = boot })
	}

	s.after(20*time.Millisecond, h.kill)
	s.after(st.For, func() {
		h.crash()
		s.cutLinks(Step{Do: "isolate", Host: h.index, For: 5 * time.Second})
	})
}
