package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This script lets all hosts connect to a job with three tasks, while the agent of one stops in an orderly way and comes back. No
// connection may go to that agent meanwhile, although gossip says for a while that it is alive.
var _ = register(Script{
	Name: "connections-during-restart",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobPublished, 3)
		p.add(at, 0, "visit", 0)
		p.addOf(at+10*time.Second, "owner", jobPublished, "stop-slowly", time.Duration(1+rng.IntN(5))*time.Second)
	},
	steps: map[string]func(*Sim, *host, Step){
		"visit":       func(s *Sim, _ *host, _ Step) { s.startClients(0) },
		"stop-slowly": (*Sim).stopSlowly,
	},
})

// stopSlowly restarts the agent of h, which stays for three seconds after its goodbye, as for open requests. It would cut those that
// begin meanwhile.
func (s *Sim) stopSlowly(h *host, st Step) {
	if !h.awake() {
		return
	}
	h.sayGoodbye()
	stopping := h.agent.id
	getsConnections := func(t api.ServiceTask) bool { return t.Ready && t.Node == stopping }
	s.after(time.Second, func() {
		for _, from := range s.hosts {
			if from == h || !from.awake() {
				continue
			}
			for _, service := range s.servicesAt(from) {
				if slices.ContainsFunc(service.Tasks, getsConnections) {
					s.violate("refused", "%s connects to %s, whose agent is about to end", from.name, h.name)
				}
			}
		}
	})
	s.after(3*time.Second, func() { h.upgrade(st.For) })
}
