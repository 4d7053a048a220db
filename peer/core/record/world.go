package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// Stuck reports whether the attempt should run by now, or have proved itself, and can be given up.
// Since is how long its record has not changed.
func (a *Assignment) Stuck(spec api.Job, since time.Duration) bool {
	patience := 2 * time.Duration(spec.StartTimeout)
	if a.RestartPending() {
		patience += runtime.AfterExit(spec, -1, a.Restarts).Delay
	}
	late := a.State.Live() && a.State != api.Running
	if a.Unproven() && (a.Health == "" || a.Health == runtime.Healthy) { // its owner would have said more by now
		late, patience = true, patience+spec.Monitor()
	}
	return !spec.Frozen() && !a.AwaitsDisk() && !a.AwaitsQuorum() && !a.AwaitsNetwork() && late && since > patience
}
