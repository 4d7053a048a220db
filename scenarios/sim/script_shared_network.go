package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// This script runs tasks in the networks of others, which are changed, drained away, restarted and killed. In
// the end each must be in the network that the other one has then.
var _ = register(Script{
	Name: "shared-network",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{sturdy: true}
		guest, tunnels := tethered[1+rng.IntN(2)], 1+rng.IntN(2)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobTunnel, tunnels)
		p.addWrite(at+time.Duration(rng.Int64N(int64(3*time.Second))), rng.IntN(p.Nodes), "submit", guest, 1+rng.IntN(3))
		for at += 8 * time.Second; at < chaosEnds-5*time.Second; at += time.Duration(rng.Int64N(int64(10 * time.Second))) {
			switch host := rng.IntN(p.Nodes); rng.IntN(6) {
			case 0:
				if guest == jobGuest { // data could keep the others from the tasks whose networks they are to use then
					tunnels = 1 + rng.IntN(2)
				}
				p.addWrite(at, host, []string{"put", "restart"}[rng.IntN(2)], jobTunnel, tunnels)
				p.addWrite(at+time.Duration(rng.Int64N(int64(time.Second))), host, []string{"put", "scale"}[rng.IntN(2)], guest, 1+rng.IntN(3))
			case 1:
				p.addOf(at, "owner", jobTunnel, "drain", 0)
				p.add(at+7*time.Second, host, "resume", 0)
			case 2:
				p.addOf(at, "owner", jobTunnel, []string{"crash", "kill"}[rng.IntN(2)], 0)
				for i := range p.Nodes {
					p.add(at+time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), i, "boot", 0)
				}
			case 3:
				p.addOf(at, "owner", jobTunnel, "upgrade", 2*time.Second)
			default:
				p.addOf(at, "owner", jobTunnel, "snap", 0)
			}
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"snap": func(_ *Sim, h *host, _ Step) { h.engine.snap() },
	},
	bugs: []Bug{
		meddled("left-behind", "a task follows the one whose network it uses to another node", core.Faults{World: func(w *world.World) { w.Job = nil }}).from(11),
		meddled("adrift", "a task starts again when the one whose network it uses does", core.Faults{Local: oneNetwork}),
	},
})

// Tasks of jobGuest and jobLodger use the network of jobTunnel. Those of jobLodger also have data on their node.
const (
	jobTunnel = "tunnel"
	jobGuest  = "guest"
	jobLodger = "lodger"
)

// tethered are the jobs of this script.
var tethered = []string{jobTunnel, jobGuest, jobLodger}

// snap ends the tasks of jobTunnel on a host.
func (e *engine) snap() {
	for _, c := range e.containers {
		if c.Labels.Job == jobTunnel {
			e.exit(c.ID, 1)
		}
	}
}

// hasLender reports whether the container runs whose network a task is to use, as an engine wants it.
func (e *engine) hasLender(spec runtime.Spec) bool {
	lender := e.find(spec.Network)
	return spec.Options.NetworkOf() == "" || lender != nil && lender.State == runtime.Running
}

// networkOf names the network of a container that starts.
func (e *engine) networkOf(c *runtime.Container, spec runtime.Spec) string {
	if lender := e.find(spec.Network); lender != nil {
		e.lenders[c.ID] = spec.Network
		return lender.Network
	}
	return fmt.Sprint(c.ID, " since ", c.StartedAt.UnixNano())
}

// adrift names a task that does not use the network that another one has now, or returns "".
func (s *Sim) adrift(agents []*agent) string {
	for _, a := range agents {
		networks := map[string]bool{}
		for _, c := range a.host.engine.containers {
			networks[c.Network] = networks[c.Network] || c.State == runtime.Running && c.Labels.Job == jobTunnel
		}
		for _, c := range a.host.engine.containers {
			if slices.Contains(tethered[1:], c.Labels.Job) && c.State == runtime.Running && !networks[c.Network] {
				return fmt.Sprintf("adrift: %s runs on %s in a network that is gone", c.Labels.Task(), a.host.name)
			}
		}
	}
	return ""
}

// tetheredSpec sets whose network the tasks of a job use.
func tetheredSpec(j *api.Job) {
	if slices.Contains(tethered[1:], j.Name) {
		j.NetworkMode = "job:" + jobTunnel
	}
	if j.Name == jobLodger {
		j.Volumes = []api.Volume{{Type: "bind", Source: "/srv/lodger", Target: "/data"}}
	}
}

// oneNetwork makes a node believe that all of its containers have the same network.
func oneNetwork(l *reconcile.State) {
	l.Containers = slices.Clone(l.Containers)
	for i := range l.Containers {
		l.Containers[i].Network = ""
	}
}
