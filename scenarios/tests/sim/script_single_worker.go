package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// jobWorker is the only service with the default update order, so it stops first if it has one replica.
const jobWorker = "api"

// This script updates, restarts, drains and moves a service with one task and no ports. Its new instances may crash or never become
// healthy. Two instances must never run at once, a bad version must be rolled back, and a failed move must end on the old node.
var _ = register(Script{
	Name: "single-worker",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3 + rng.IntN(2)
		p.noise = noise{}
		p.promises = promises{noCrashes: true, oneInstance: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobWorker, 1)
		at += 8 * time.Second

		switch rng.IntN(4) {
		case 0:
			replaceWorkerOften(p, rng, at)
		case 1:
			p.addWrite(at, rng.IntN(p.Nodes), "spoil", jobWorker, 0)
		case 2:
			p.checksHealth = true
			p.addWrite(at, rng.IntN(p.Nodes), "neverhealthy", jobWorker, 0)
		case 3:
			p.addOf(at, "owner", jobWorker, "failmoves", 0)
			p.addOf(at, "owner", jobWorker, []string{"drain", "moveworker"}[rng.IntN(2)], 0)
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"moveworker": func(s *Sim, h *host, st Step) { s.moveWorker(h, st.Job) },
		"failmoves":  func(s *Sim, h *host, _ Step) { s.failMoves(h) },
		"neverhealthy": func(s *Sim, h *host, st Step) {
			s.breakJob(h, st, misdirected)
			s.sickenMisdirected()
		},
	},
})

// replaceWorkerOften appends replacements that can interrupt each other.
func replaceWorkerOften(p *Plan, rng *rand.Rand, at time.Duration) {
	for range 8 {
		switch do := []string{"put", "put", "restart", "drain", "moveworker"}[rng.IntN(5)]; do {
		case "put", "restart":
			p.addWrite(at, rng.IntN(p.Nodes), do, jobWorker, 1)
		default:
			p.addOf(at, "owner", jobWorker, do, 0)
		}
		at += time.Duration(rng.Int64N(int64(8 * time.Second)))
	}
}

// moveWorker asks the job's coordinator to move its task from a host to the next one, as a rebalance does.
func (s *Sim) moveWorker(from *host, job string) {
	coordinator := s.coordinator(job).agent
	task := coordinator.core.Table.Slot(coordinator.core.Table.Job(job).Slot(0))
	to := s.hosts[(from.index+1)%len(s.hosts)]
	coordinator.core.Auctioneer.AskToMove(task.Key, world.Rebalancing{Epoch: task.Epoch(), To: to.id, Why: "to move"}, coordinator.now())
	coordinator.tickSoon()
}

// failMoves lets tasks crash on all hosts but one, and checks that a task has returned to that host before the chaos ends.
func (s *Sim) failMoves(origin *host) {
	for _, h := range s.hosts {
		if h != origin {
			s.crashTasks(h)
		}
	}

	s.after(chaosEnds-time.Second-s.now, func() {
		hasReturned := func(c *runtime.Container) bool { return c.Labels.Epoch == 3 }
		if !slices.ContainsFunc(origin.engine.containers, hasReturned) {
			s.violate("stranded", "the worker has not returned to %s after its move failed", origin.name)
		}
	})
}

// sickenMisdirected keeps the tasks of a misdirected version from ever becoming healthy.
func (s *Sim) sickenMisdirected() {
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if slices.Equal(s.commands[c.ID], misdirected) {
				h.engine.sick[c.ID] = true
			}
		}
	}
	if !s.chaosOver {
		s.after(time.Second, s.sickenMisdirected)
	}
}
