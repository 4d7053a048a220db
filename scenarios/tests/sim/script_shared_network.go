package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// This script runs sidecars in the networks of tasks that are changed, drained away, restarted and killed. In the end each sidecar must
// be in the network that its network owner has then.
var _ = register(Script{
	Name: "shared-network",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true}
		sidecar := networkJobs[1+rng.IntN(2)]
		tunnels := 1 + rng.IntN(2)
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobNetworkOwner, tunnels)
		p.addWrite(at+time.Duration(rng.Int64N(int64(3*time.Second))), rng.IntN(p.Nodes), "submit", sidecar, 1+rng.IntN(3))
		for at += 8 * time.Second; at < chaosEnds-5*time.Second; at += time.Duration(rng.Int64N(int64(10 * time.Second))) {
			host := rng.IntN(p.Nodes)
			switch rng.IntN(6) {
			case 0:
				if sidecar == jobSidecar { // data could pin the sidecars away from their network owners
					tunnels = 1 + rng.IntN(2)
				}
				p.addWrite(at, host, []string{"put", "restart"}[rng.IntN(2)], jobNetworkOwner, tunnels)
				p.addWrite(at+time.Duration(rng.Int64N(int64(time.Second))), host,
					[]string{"put", "scale"}[rng.IntN(2)], sidecar, 1+rng.IntN(3))
			case 1:
				p.addOf(at, "owner", jobNetworkOwner, "drain", 0)
				p.add(at+7*time.Second, host, "resume", 0)
			case 2:
				p.addOf(at, "owner", jobNetworkOwner, []string{"crash", "kill"}[rng.IntN(2)], 0)
				for i := range p.Nodes {
					p.add(at+time.Second+time.Duration(rng.Int64N(int64(8*time.Second))), i, "boot", 0)
				}
			case 3:
				p.addOf(at, "owner", jobNetworkOwner, "upgrade", 2*time.Second)
			default:
				p.addOf(at, "owner", jobNetworkOwner, "snap", 0)
			}
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"snap": func(_ *Sim, h *host, _ Step) { h.engine.endNetworkOwners() },
	},
})

// The tasks of jobNetworkOwner are network owners, and those of jobSidecar and jobDataSidecar their sidecars. The latter also have data on
// their node.
const (
	jobNetworkOwner = "tunnel"
	jobSidecar      = "guest"
	jobDataSidecar  = "lodger"
)

// networkJobs are the jobs that share networks. The network owner comes first.
var networkJobs = []string{jobNetworkOwner, jobSidecar, jobDataSidecar}

// endNetworkOwners ends the tasks of jobNetworkOwner on a host.
func (e *engine) endNetworkOwners() {
	for _, c := range e.containers {
		if c.Labels.Job == jobNetworkOwner {
			e.exit(c.ID, 1)
		}
	}
}

// hasNetworkOwner reports whether a task needs no network owner, or the container of that owner runs. An engine starts it only then.
func (e *engine) hasNetworkOwner(spec runtime.Spec) bool {
	owner := e.find(spec.Network)
	return spec.Options.NetworkOf() == "" || owner != nil && owner.State == runtime.Running
}

// networkOf names the network of a container that starts.
func (e *engine) networkOf(c *runtime.Container, spec runtime.Spec) string {
	if owner := e.find(spec.Network); owner != nil {
		e.networkOwners[c.ID] = spec.Network
		return owner.Network
	}
	return fmt.Sprint(c.ID, " since ", c.StartedAt.UnixNano())
}

// detachedSidecar names a running sidecar that is not in the current network of a network owner, or returns "".
func (s *Sim) detachedSidecar(agents []*agent) string {
	for _, a := range agents {
		networks := map[string]bool{}
		for _, c := range a.host.engine.containers {
			networks[c.Network] = networks[c.Network] || c.State == runtime.Running && c.Labels.Job == jobNetworkOwner
		}
		for _, c := range a.host.engine.containers {
			if slices.Contains(networkJobs[1:], c.Labels.Job) && c.State == runtime.Running && !networks[c.Network] {
				return fmt.Sprintf("adrift: %s runs on %s in a network that is gone", c.Labels.Task(), a.host.name)
			}
		}
	}
	return ""
}

// sidecarSpec gives j its network owner and its volume, if its name is that of a sidecar job.
func sidecarSpec(j *api.Job) {
	if slices.Contains(networkJobs[1:], j.Name) {
		j.NetworkMode = "job:" + jobNetworkOwner
	}
	if j.Name == jobDataSidecar {
		j.Volumes = []api.Volume{{Type: "bind", Source: "/srv/lodger", Target: "/data"}}
	}
}
