package state

import (
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// TaskToEnter returns the task that name means, and the epoch of the attempt if it names one. A job
// stands for the only one of its tasks that runs, or for the only one that it has.
func (s *State) TaskToEnter(ctx context.Context, name string) (api.Task, uint64, error) {
	if !api.ValidJobName(name) {
		id, err := api.ParseTaskID(name)
		if err != nil {
			return api.Task{}, 0, err
		}
		t, err := s.Task(ctx, id.Slot())
		return t, id.Epoch, err
	}
	tasks, err := s.Tasks(ctx, api.TaskFilter{Job: name})
	if err != nil {
		return api.Task{}, 0, err
	}
	var running []string
	one := 0
	for i, t := range tasks {
		if t.Runs() {
			running, one = append(running, t.ID), i
		}
	}
	switch {
	case len(running) > 1:
		return api.Task{}, 0, api.Errorf(api.AmbiguousName, "%d tasks of job %s are running", len(running), name).
			WithHint("specify one task: %s", strings.Join(running[:min(len(running), 5)], ", "))
	case len(running) == 0 && len(tasks) != 1:
		return api.Task{}, 0, api.Errorf(api.NotRunning,
			"job %s has no running tasks", name).WithHint("to check its tasks, run: orch ps %s", name)
	}
	return tasks[one], 0, nil
}

// TaskNotRunning says how a task stands in which no command can run, and what to do.
func TaskNotRunning(t api.Task, epoch uint64) error {
	why := ""
	if t.Reason != "" {
		why = ": " + t.Reason
	}
	switch {
	case epoch != 0 && epoch != t.Epoch:
		return api.Errorf(api.NotRunning, "attempt %s@%d is not running; the latest attempt is %s", t.ID, epoch, t.Attempt)
	case t.State == api.Lost:
		return api.Errorf(api.NodeUnreachable, "node %s, which ran task %s, cannot be reached", t.NodeName, t.ID).
			WithHint("to see whether the task is running on another node yet, run: orch ps %s", t.Job)
	case t.Desired == "stopped":
		return api.Errorf(api.NotRunning, "task %s is %s, as requested", t.ID, t.State).WithHint(
			"to start the job, run: orch restart %s", t.Job)
	case t.State.Final():
		return api.Errorf(api.NotRunning, "task %s is %s%s", t.ID, t.State, why).WithHint("to see its output, run: orch logs %s", t.ID)
	}
	return api.Errorf(api.NotRunning, "task %s is %s and not running yet%s", t.ID, t.State, why).WithHint(
		"for details, run: orch explain %s", t.ID)
}

// Container returns the container of an attempt on this node and its driver, or two empty strings. The record of the slot names it
// or, if another attempt has followed, the labels of the container do.
func (s *State) Container(k record.SlotKey, epoch uint64) (driver, container string) {
	s.Read(func(c *core.Core) {
		if a, j := c.Table.Slot(k), c.Table.Job(k.Job); a != nil && j != nil {
			if e := a.OldInstance; a.Owner() == s.ID && a.RunEpoch() == epoch {
				driver, container = j.Spec.Driver, a.ContainerID
			} else if e != nil && e.Node == s.ID && e.Epoch == epoch {
				driver, container = j.Spec.Driver, e.ContainerID
			}
		}
		for _, h := range c.Machine.Listing().Containers {
			if h.Key() == k && (h.ID == container || container == "" && h.Labels.Epoch == epoch) {
				driver, container = h.Driver, h.ID
				return
			}
		}
		if container == "" { // otherwise it is not listed yet
			driver = ""
		}
	})
	return driver, container
}
