package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/rebalance"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This script places a job while one node is drained, and then has users rebalance again and again, at any node. On the node that was
// empty, tasks may crash soon after they start, or the node may die. Otherwise agents may restart, and the node must get a task. All the
// time, each slot must have an instance that runs, and only one slot may have a new instance on trial.
var _ = register(Script{
	Name: "rebalance",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise = noise{}
		p.promises = promises{noCrashes: true, alwaysServed: true}
		p.Nodes = 3 + rng.IntN(2)
		empty := rng.IntN(p.Nodes)
		p.add(at, empty, "drain", 0)
		p.addWrite(at+2*time.Second, p.other(rng, empty), "submit", "web", 3*(p.Nodes-1))
		p.add(at+6*time.Second, empty, "resume", 0)
		at += 8 * time.Second
		for i := range 12 {
			p.add(at+time.Duration(2*i)*time.Second, rng.IntN(p.Nodes), "rebalance", 0)
		}
		during := at + time.Second + time.Duration(rng.Int64N(int64(8*time.Second)))
		switch rng.IntN(4) {
		case 0:
			p.add(at, empty, "crashtasks", 0)
		case 1:
			p.add(during, empty, "crash", 0)
		case 2:
			p.add(during, rng.IntN(p.Nodes), "upgrade", 2*time.Second)
			fallthrough
		default:
			p.add(chaosEnds-time.Second, empty, "hastasks", 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"rebalance":  func(s *Sim, h *host, _ Step) { s.checkOneMove(); s.rebalance(h) },
		"crashtasks": func(s *Sim, h *host, _ Step) { s.crashTasks(h) },
		"hastasks":   func(s *Sim, h *host, _ Step) { s.checkHasTasks(h) },
	},
})

// rebalance has the node on a host ask for all moves of its plan at once, as several users could. The coordinator has to keep the pace.
func (s *Sim) rebalance(h *host) {
	if !h.awake() || h.agent.core.Phase.CheckReady() != nil {
		return
	}
	w := h.agent.core.World(h.agent.now())
	moves, _ := rebalance.Plan(w, nil, 0, nil)
	for _, m := range moves {
		why := m.Why(w)
		h.agent.ask(w.Coordinator(w.Job(m.Key.Job)), func(dst *agent, answer func(func())) {
			dst.core.Auctioneer.AskToMove(m.Key, world.Rebalancing{Epoch: m.Epoch, To: m.To, Why: why}, dst.now())
			dst.tickSoon()
			answer(func() {})
		}, func(error) {})
	}
}

// crashTasks has each task that has moved to a host crash after two seconds, until the chaos ends.
func (s *Sim) crashTasks(h *host) {
	for _, c := range slices.Clone(h.engine.containers) {
		if c.Labels.Epoch > 1 && h.clock().Sub(c.StartedAt) > 2*time.Second {
			h.engine.exit(c.ID, 1)
		}
	}
	if !s.chaosOver {
		s.after(time.Second, func() { s.crashTasks(h) })
	}
}

// checkOneMove checks that at most one slot has two instances that are not being stopped.
func (s *Sim) checkOneMove() {
	count := map[string]int{}
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.State == runtime.Running && !h.engine.ending[c.ID] && !s.spared[slotOf(c.Labels)] {
				count[slotOf(c.Labels)]++
			}
		}
	}
	if moving := slices.DeleteFunc(sortedKeys(count), func(slot string) bool { return count[slot] < 2 }); len(moving) > 1 {
		s.violate("pace", "%q move at the same time", moving)
	}
}

// checkHasTasks checks that a host runs a task, or that no node would move one there.
func (s *Sim) checkHasTasks(h *host) {
	if !h.awake() || slices.ContainsFunc(h.engine.containers, func(c *runtime.Container) bool { return c.State == runtime.Running }) {
		return
	}
	moves, _ := rebalance.Plan(h.agent.core.World(h.agent.now()), nil, 0, nil)
	if slices.ContainsFunc(moves, func(m rebalance.Move) bool { return m.To == h.id }) {
		s.violate("idle", "%s has no task, although users have asked to move one there", h.name)
	}
}
