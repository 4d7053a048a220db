package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/runtime"
)

// jobScaled is an autoscaled job, with these bounds.
const (
	jobScaled = "scaled"
	scaledMin = 2
	scaledMax = 4
)

// This script gives an autoscaled job more work than its maximum can do. Meanwhile nodes crash, the
// job is updated, and for longer than the window of a decrease, either its first decider is isolated
// and idle, or no engine can measure. The count must stay within its bounds, and must never fall.
// It must not rise while all tasks are warming up.
var _ = register(Script{
	Name: "autoscale",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 3
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobScaled, scaledMin)
		p.add(at, 0, "traffic", 0)
		for _, second := range []int{30, 45} {
			fault := []string{"isolate", "mute", "reboot", "upgrade", "pause"}[rng.IntN(5)]
			p.add(time.Duration(second+rng.IntN(10))*time.Second, rng.IntN(p.Nodes), fault, 5*time.Second)
		}

		at = chaosEnds + time.Minute
		p.addOf(at, "coordinator", jobScaled, []string{"secede", "blind"}[p.Seed%2], 0)
		p.Steps = append(p.Steps, Step{At: at + 30*time.Second, Do: "put", Of: "other", Job: jobScaled, N: scaledMin, Peer: -1})
		at += autoscale.Window + time.Minute
		p.add(at, 0, "recover", 0)
		p.add(at+20*time.Second, 0, "atmaximum", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"traffic": func(s *Sim, _ *host, _ Step) {
			s.traffic.used = map[string]autoscale.Reading{}
			s.scalingRound()
		},
		"secede": func(s *Sim, h *host, _ Step) {
			s.traffic.idle = h
			s.cutLinks(Step{Do: "isolate", Host: h.index})
		},
		"blind": func(s *Sim, _ *host, _ Step) { s.traffic.unmeasured = true },
		"recover": func(s *Sim, _ *host, _ Step) {
			s.traffic = traffic{used: s.traffic.used}
			clear(s.cut)
		},
		"atmaximum": func(s *Sim, h *host, _ Step) {
			if job := s.latest(jobScaled); job != nil && s.traffic.used != nil && job.Replicas() != scaledMax {
				s.violate("unscaled", "%s wants %d tasks, and needs all %d", h.name, job.Replicas(), scaledMax)
			}
		},
	},
})

// traffic keeps a core busy in each task of jobScaled.
type traffic struct {
	used       map[string]autoscale.Reading // by container
	idle       *host                        // a host that gets no requests, or nil
	unmeasured bool                         // no engine can measure its containers
}

// scalingRound lets the tasks work, checks the bounds, and begins a round on each node. It repeats itself.
func (s *Sim) scalingRound() {
	s.after(autoscale.Interval, s.scalingRound)
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			if c.State != runtime.Running {
				continue
			}
			if c.Labels.Slot >= scaledMax {
				s.violate("bounds", "%s runs, although the maximum is %d tasks", c.Labels.Task(), scaledMax)
			}

			reading := s.traffic.used[c.ID]
			reading.Container = c.ID
			reading.Age += autoscale.Interval
			if h != s.traffic.idle {
				reading.CPU += autoscale.Interval
			}
			s.traffic.used[c.ID] = reading
		}
		if h.awake() {
			h.agent.fetchReadings()
		}
	}
}

// fetchReadings is one round of a node's autoscaler.
func (a *agent) fetchReadings() {
	s := a.sim
	queries, hasJobs := a.core.Autoscaler.BeginRound(a.now())
	if !hasJobs {
		return
	}

	readings := autoscale.Readings{}
	for _, h := range s.hosts {
		var response []autoscale.Reading
		for _, c := range h.engine.containers {
			if c.State == runtime.Running && !s.traffic.unmeasured && slices.Contains(queries[h.id], c.ID) {
				response = append(response, s.traffic.used[c.ID])
			}
		}

		receive := func() { readings.Add(h.id, response) }
		if h == a.host {
			receive()
		} else if len(response) > 0 {
			a.ask(h.id, func(_ *agent, answer func(func())) { answer(receive) }, func(error) {})
		}
	}

	a.after(time.Second, func() {
		if !a.core.Autoscaler.EndRound(readings, a.now()) {
			return
		}
		count := a.core.Table.Job(jobScaled).Count
		a.flush()
		a.tickSoon()

		var oldest time.Duration
		for _, reading := range readings {
			oldest = max(oldest, reading.Age)
		}

		if count.Tasks < scaledMin || count.Tasks > scaledMax {
			s.violate("bounds", "%s chose %d tasks, want %d to %d", a.host.name, count.Tasks, scaledMin, scaledMax)
		} else if count.Tasks < count.From {
			s.violate("shrunk", "%s scaled a busy job down from %d to %d", a.host.name, count.From, count.Tasks)
		} else if count.Tasks > count.From && oldest < 30*time.Second {
			s.violate("warm-up", "%s added tasks, although the oldest has run for only %s", a.host.name, oldest)
		}
	})
}

// scaledSpec turns autoscaling on if j is jobScaled. All of its tasks fit on any one node.
func scaledSpec(j *api.Job) {
	if j.Name == jobScaled {
		j.Resources.CPUs = 100
		j.Autoscale = api.Autoscale{Max: scaledMax, CPU: 500}
	}
}
