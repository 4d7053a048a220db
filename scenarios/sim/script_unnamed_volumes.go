package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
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
	bugs: []Bug{
		{Name: "unkept", Rule: "a task starts where the one before it has left data in unnamed volumes", HideAnonymous: true},
		plant("kept-beside", "a task takes over unnamed volumes only when the one before it has ended",
			core.Faults{Local: startsBeside, Standing: besideAnyway}),
	},
})

// jobAnonymous is a job whose image has data in an anonymous volume.
const jobAnonymous = "jar"

// anonymousVolumes returns the paths at which a task has anonymous volumes.
func (s *Sim) anonymousVolumes(spec runtime.Spec) []string {
	if spec.Labels.Job != jobAnonymous || !spec.Keep || s.bug.HideAnonymous {
		return nil
	}
	return []string{"/jar"}
}

// startsBeside is a planted bug: a node starts a task beside the old instance whose anonymous volumes it inherits.
func startsBeside(l *reconcile.State) {
	l.Containers = slices.Clone(l.Containers)
	for i := range l.Containers {
		l.Containers[i].Kept = nil
	}
	neverStopFirst(l)
}

// besideAnyway is a planted bug: a node accepts a task that would run beside the old instance whose anonymous volumes it inherits.
func besideAnyway(st *bidding.SlotView) {
	if st.Job.Name == jobAnonymous {
		st.Job.Update.Order = api.StartFirst
	}
}
