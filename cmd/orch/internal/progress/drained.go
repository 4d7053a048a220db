package progress

// This file waits for the tasks that a drain has stopped. Their old node is empty as soon as it has handed their data over.

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// startWait is how long a task that has moved with its data may be without a node, or failing.
const startWait = 30 * time.Second

// UntilBack waits until the tasks that have left a drained node with their data work again. It takes the cluster's
// tasks from before the drain. The wait ends with exit code 5 if none of the remaining ones is starting for startWait.
func (w *Waiter) UntilBack(ctx context.Context, node api.Node, before []api.Task) error {
	moved := map[string]bool{}
	for _, task := range before {
		if task.Node == node.ID && len(task.Storage) > 0 && isWorking(task) && task.Index < api.MaxReplicas {
			moved[task.ID] = true
		}
	}
	if len(moved) == 0 {
		return nil
	}

	isSettled := func(task api.Task) bool {
		isAwaited := moved[task.ID] && task.Desired == "running" && !task.Over
		return !isAwaited || task.Node != node.ID && isWorking(task)
	}

	var down []api.Task
	startingAt := w.Now()
	err := w.Poll(ctx, func(ctx context.Context) (bool, error) {
		tasks, err := w.Service.Tasks(ctx, api.TaskFilter{})
		if err != nil {
			return false, err
		}

		tasks = slices.DeleteFunc(tasks, isSettled)
		if len(tasks) > 0 && len(tasks) != len(down) {
			w.log("%s drained: waiting for %s to be ready", node.Name, taskIDs(tasks))
		}
		down = tasks

		if slices.ContainsFunc(down, isStartingUp) {
			startingAt = w.Now()
		}
		return len(down) == 0 || w.Now().Sub(startingAt) >= startWait, nil
	})
	if len(down) == 0 || err != nil && !errors.Is(err, ErrTimeout) {
		return err
	}

	w.Report().Notef("%s is drained, but these tasks are not ready on their new nodes: %s. See: orch ps", node.Name, taskIDs(down))
	return exit.Status(exit.Waiting)
}

// isStartingUp reports whether a task is on its way to working, and has not failed yet.
func isStartingUp(task api.Task) bool {
	if awaitsWriter(task) || awaitsDisk(task) {
		return false
	}
	return task.State.Live() && task.Health != "unhealthy" && task.RecentRestarts == 0 && task.Failures == 0
}
