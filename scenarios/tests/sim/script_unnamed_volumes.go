package sim

import (
	"math/rand/v2"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// This script changes a job again and again while nodes only restart their agents. Each task must start where
// the one before it was, and only after that has ended.
var _ = register(Script{
	Name: "unnamed-volumes",
	write: func(p *Plan, rng *rand.Rand, at time.Duration) {
		p.noise, p.promises = noise{}, promises{noCrashes: true, dataStay: true}
		p.addWrite(at, rng.IntN(p.Nodes), "submit", jobAnonymous, 1+rng.IntN(2))
		for at += 5 * time.Second; at < chaosEnds-10*time.Second; at += 11 * time.Second {
			p.addWrite(at, rng.IntN(p.Nodes), []string{"put", "restart"}[rng.IntN(2)], jobAnonymous, 2)
			if rng.IntN(2) == 0 {
				p.addOf(at+time.Second, "owner", jobAnonymous, "upgrade", 2*time.Second)
			}
		}
	},
})

// jobAnonymous is a job whose image has data in an anonymous volume.
const jobAnonymous = "jar"

// anonymousVolumes returns the paths at which a task has anonymous volumes.
func (s *Sim) anonymousVolumes(spec runtime.Spec) []string {
	if spec.Labels.Job != jobAnonymous || !spec.Keep {
		return nil
	}
	return []string{"/jar"}
}
