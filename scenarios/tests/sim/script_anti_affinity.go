package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// The jobs of one anti-affinity group.
const (
	jobLeft   = "left"
	jobRight  = "right"
	jobJoiner = "joiner" // from the step "joingroup" on

	apartGroup = "pair"
)

// This script submits two jobs of one group at once, while only one node takes tasks. It then updates
// them during partitions, crashes and drains. The two must never run on one host. A third job joins
// the group while it runs, and has to be apart from them in the end.
var _ = register(Script{
	Name: "anti-affinity",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.Nodes = 4 + rng.IntN(2) // at least one for each task
		p.noise = noise{}
		p.promises = promises{noCrashes: true}
		replicas := map[string]int{jobLeft: 2, jobRight: 1}

		for i := 1; i < p.Nodes; i++ {
			p.add(at, i, "drain", 0)
			p.add(at+6*time.Second, i, "resume", 0)
		}
		p.addWrite(at+3*time.Second, 1, "submit", jobLeft, replicas[jobLeft])
		p.addWrite(at+3*time.Second, 2, "submit", jobRight, replicas[jobRight])
		p.addWrite(at+4*time.Second, 0, "submit", jobJoiner, 1)

		faults := []string{"isolate", "isolate", "doubt", "lag", "crash", "kill", "drain"}
		for at += 10 * time.Second; at < chaosEnds-10*time.Second; at += 7 * time.Second {
			job := []string{jobLeft, jobRight}[rng.IntN(2)]
			p.addOf(at, "owner", job, faults[rng.IntN(len(faults))], time.Duration(3+rng.IntN(20))*time.Second)
			if rng.IntN(2) == 0 {
				p.addWrite(at+time.Second, rng.IntN(p.Nodes), "put", job, replicas[job])
			}
			for i := range p.Nodes {
				p.add(at+6*time.Second, i, []string{"boot", "resume"}[rng.IntN(2)], 0)
			}
		}
		p.add(chaosEnds-time.Second, rng.IntN(p.Nodes), "joingroup", 0)
	},
	steps: map[string]func(*Sim, *host, Step){
		"joingroup": func(s *Sim, h *host, st Step) {
			j := specOf(jobJoiner, 1, 0)
			j.Apart = apartGroup
			s.replaceKeepingImage(h, st.String(), j)
		},
	},
})

// apartSpec adds to j the group that its name stands for. Packed jobs prefer the nodes of the others.
func apartSpec(j *api.Job) {
	switch j.Name {
	case jobLeft, jobRight:
		j.Apart = apartGroup
	case jobJoiner:
	default:
		return
	}
	j.Pack = j.Name != jobLeft
	j.Resources.CPUs = 100 // so that capacity never matters
}

// together names two of the jobs that both run on the host, or returns "".
func together(h *host, jobs ...string) string {
	var first *runtime.Container
	for _, c := range h.engine.containers {
		if c.State != runtime.Running || !slices.Contains(jobs, c.Labels.Job) {
			continue
		}
		if first != nil && first.Labels.Job != c.Labels.Job {
			return fmt.Sprintf("%s runs %s and %s", h.name, first.Labels.Task(), c.Labels.Task())
		}
		first = c
	}
	return ""
}

// stillTogether says where the job that has joined the group shares a host with another one, or "".
func stillTogether(agents []*agent) string {
	for _, a := range agents {
		joiner := a.core.Table.Job(jobJoiner)
		if joiner == nil || joiner.Spec.Apart == "" {
			continue
		}
		if why := together(a.host, jobLeft, jobRight, jobJoiner); why != "" {
			return "together: " + why
		}
	}
	return ""
}
