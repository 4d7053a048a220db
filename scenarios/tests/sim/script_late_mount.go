package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script restarts hosts that mount a disk late. Tasks with data there must wait for it.
var _ = register(Script{
	Name: "late-mount",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, checksMounts: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", "data", 1+rng.IntN(2))
		for at += 5 * time.Second; at < chaosEnds-15*time.Second; at += 15 * time.Second {
			p.addOf(at, "owner", "data", "late-disk", time.Duration(rng.Int64N(int64(12*time.Second))))
		}
	},
	steps: map[string]func(*Sim, *host, Step){
		"late-disk": func(s *Sim, h *host, st Step) { s.lateDisk(h, st.For) },
	},
})

// mountPoint is where hosts mount the disk that has the data of the job "data".
const mountPoint = "/srv"

// lateDisk restarts a host, whose disk is mounted only after a while.
func (s *Sim) lateDisk(h *host, after time.Duration) {
	h.crash()
	h.unmounted = true
	s.after(time.Second, h.boot)
	s.after(time.Second+after, func() {
		h.unmounted = false
		h.tellMounts(h.agent)
	})
}

// tellMounts tells an agent of the host whether the disk is mounted. The agent may be nil.
func (h *host) tellMounts(a *agent) {
	switch {
	case a == nil:
	case h.unmounted:
		a.core.Mounts.SetUnmounted([]string{mountPoint})
	default:
		a.core.Mounts.SetUnmounted(nil)
	}
}

// mountsOf returns on which file systems directories are.
func (a *agent) mountsOf(dirs []string) map[string]string {
	at := map[string]string{}
	for _, dir := range dirs {
		at[dir] = mountPoint
		if a.host.unmounted {
			at[dir] = "/"
		}
	}
	return at
}

// checkDisk checks that a task with data does not start below an empty mount point.
func (s *Sim) checkDisk(h *host, c *runtime.Container) {
	if c.Labels.Job == "data" && h.unmounted {
		s.violate("hollow", "%s starts %s, whose disk is not mounted", h.name, c.Labels.Task())
	}
}
