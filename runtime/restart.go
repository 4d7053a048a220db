package runtime

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The first restart in place comes after restartBase, and each further one after twice the
// time, up to restartMax.
const (
	restartBase = time.Second
	restartMax  = 5 * time.Minute
)

// Verdict says what to do about a task that has ended.
type Verdict struct {
	State api.TaskState // Running means to start it again; any other is the final state of this epoch
	Delay time.Duration // before starting again
}

// AfterExit is the restart policy. It returns what becomes of a task of job that has exited with
// exitCode, and was restarted that often in this epoch. A task that exits with 0 is complete if it
// is one of a batch job, and has stopped if it is one of a service that need not always run. A batch task is never
// restarted in place, so that each try has its own attempt and logs.
func AfterExit(job api.Job, exitCode, restarts int) Verdict {
	switch {
	case exitCode == 0 && job.Type == api.BatchJob:
		return Verdict{State: api.Complete}
	case exitCode == 0 && job.Restart.Policy != "always":
		return Verdict{State: api.Stopped}
	case job.Type == api.BatchJob, job.Restart.Policy == "no", restarts >= job.Restart.Attempts:
		return Verdict{State: api.Failed}
	}
	delay := timing.Backoff{Min: restartBase, Max: restartMax}.At(restarts)
	return Verdict{State: api.Running, Delay: delay}
}

// AfterInterruption is the restart policy for a task that was interrupted
// ([Container.Interrupted]). It is restarted at once, however often that has happened,
// unless it runs at most once.
func AfterInterruption(job api.Job) Verdict {
	if job.Once() {
		return Verdict{State: api.Failed}
	}
	return Verdict{State: api.Running}
}
