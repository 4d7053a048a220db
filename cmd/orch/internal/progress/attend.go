package progress

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// answerWait is how long an attended job waits for the node to which it was awarded. Over a slow link, the answer takes several polls.
const answerWait = 15 * time.Second

// UntilAttended waits until the container of an attended job (orch run -it) runs, so that the client can attach to it. If the task
// does not start, it prints why and returns exit code 125 as an error.
func (j *Job) UntilAttended(ctx context.Context) error {
	var s Status
	var blocked refusal
	var warned string
	stuck := false // must be seen twice, since a task looks stuck for a moment between two attempts
	runs, begun := false, j.Now()
	err := j.Poll(ctx, func(ctx context.Context) (done bool, err error) {
		s, err = StatusOf(ctx, j.Service, j.Name)
		if err != nil {
			return false, err
		}
		runs = len(s.Tasks) == 1 && s.Tasks[0].State == api.Running
		if runs {
			return true, nil
		}
		if j.Redraw { // elsewhere, the lines would stand among the output of the program
			j.update(ctx, s)
		}
		outcome := s.Outcome()
		if len(s.Tasks) == 1 && s.Tasks[0].ReasonCode == api.ReasonAwaitsAnswer && j.Now().Sub(begun) < answerWait {
			outcome = Changing
		}

		// The override that the node offers works only while the task exists, so the command keeps waiting.
		if why := s.whyHeldBack(); why != "" && j.Now().Sub(begun) < overrideWait {
			if why != warned {
				j.clear()
				j.Report().Warnf("%s: %s", s.Tasks[0].ID, why)
			}
			warned = why
			return false, nil
		}

		twice := stuck
		stuck = outcome == Failed || outcome == Stopped
		if stuck && twice {
			return true, nil
		}
		return blocked.isFinal(ctx, j, s, outcome)
	})
	j.clear()
	s.Name = j.Name
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, ErrTimeout):
		j.end(s, "Timed out after %s waiting for the task to start. Removing the job", j.Timeout)
		return exit.Status(exit.NoExec)
	case err != nil:
		return fmt.Errorf("cannot watch %s: %w", j.Name, err)
	case !runs:
		j.end(s, "Removing the job")
		return exit.Status(exit.NoExec)
	}

	j.warnOfOtherWriters(s)
	return nil
}
