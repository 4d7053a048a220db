package progress

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// This file decides whether a node that drains or leaves is making progress. Each moved task is monitored, so no fixed timeout suits all nodes.

// replanWait is how long the cluster may take, after one task has found a node, to begin making room for the next.
const replanWait = 3 * time.Second

// An evacuation follows the tasks that have to leave one node. Each step counts only once, so that retries are not progress.
type evacuation struct {
	gone     map[string]bool   // by the ID of each task that was seen on the node: whether it has left
	attempts map[string]string // the first replacement of each task
	reasons  map[string]bool   // what tasks have waited for, and how much data they had sent

	lastDeparture time.Time
	advanced      bool // the last poll has shown progress
}

func newEvacuation() *evacuation {
	return &evacuation{gone: map[string]bool{}, attempts: map[string]string{}, reasons: map[string]bool{}}
}

// note records the tasks that remain on the node.
func (e *evacuation) note(left []api.Task, now time.Time) {
	e.advanced = len(slices.Concat(migrationLines(left, e.reasons), waitingLines(left, e.reasons))) > 0

	remains := map[string]bool{}
	for _, task := range left {
		remains[task.ID] = true
		if _, seen := e.gone[task.ID]; !seen {
			e.gone[task.ID] = false
		}

		// The job's monitoring period may be longer than the timeout.
		if isMonitored(task) {
			e.attempts[task.ID] = cmp.Or(e.attempts[task.ID], task.Attempt)
			e.advanced = e.advanced || e.attempts[task.ID] == task.Attempt
		}
	}

	for id, gone := range e.gone {
		if !gone && !remains[id] {
			e.gone[id] = true
			e.advanced = true
			e.lastDeparture = now
		}
	}
}

// isMonitored reports whether a task's replacement works, and only has to keep doing so.
func isMonitored(task api.Task) bool {
	return isWorking(task) && task.Unproven
}

// isWorking reports whether a task runs, and has passed its health check if it has one.
func isWorking(task api.Task) bool {
	return task.State == api.Running && task.Unknown == "" && (task.Health == "" || task.Health == "healthy")
}

// isStuck reports whether only tasks and data remain that cannot move.
func (e *evacuation) isStuck(left []api.Task, node api.Node, now time.Time) bool {
	return allStay(left, node) && now.Sub(e.lastDeparture) >= replanWait
}

// pollEvacuation is [Waiter.Poll] with support for [Waiter.RenewsTimeout]. The function once has to call e.note.
func (w *Waiter) pollEvacuation(ctx context.Context, e *evacuation, once func(context.Context) (bool, error)) error {
	if !w.RenewsTimeout || w.Timeout == 0 {
		return w.Poll(ctx, once)
	}

	unlimited := *w
	unlimited.Timeout = 0
	advancedAt := w.Now()
	expired := false
	err := unlimited.Poll(ctx, func(ctx context.Context) (bool, error) {
		e.advanced = false
		done, err := once(ctx)
		if e.advanced {
			advancedAt = w.Now()
		}
		expired = !done && w.Now().Sub(advancedAt) >= w.Timeout
		return done || expired, err
	})
	if err == nil && expired {
		return ErrTimeout
	}
	return err
}
