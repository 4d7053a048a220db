package jobview

import (
	"context"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// obstacleCheckEvery is how often [ExplainWait] reads the job.
const obstacleCheckEvery = 5 * time.Second

// ExplainWait tells a user at a terminal, once, if the named job is failing or cannot be placed while a command silently waits for
// goal. It watches the job until stop is called.
func ExplainWait(ctx context.Context, env *console.Env, c console.Client, name string, goal api.Goal) (stop func()) {
	if goal == api.GoalGone || !env.IsTerminal(env.Stderr) {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(obstacleCheckEvery):
			}

			if job, err := c.Job(ctx, name); err == nil && hasObstacle(job.Status) {
				env.Report().Notef("%s: %s", name, StatusText(job))
				env.Report().Notef("Still waiting, because orch keeps retrying. Ctrl-C ends only the wait. For suggested fixes: orch status")
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func hasObstacle(s *api.Status) bool {
	return s != nil && s.Reason != "" && (s.State == api.JobFailed || s.State == api.JobPending)
}
