package live

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// noteIdeal records how long each batch task would have waited in the ideal queue, or why that is unknown.
func (x *run) noteIdeal(c experiment.Case) {
	x.mu.Lock()
	events := slices.Clone(x.events)
	x.mu.Unlock()
	if !slices.ContainsFunc(events, func(e results.Event) bool { return e.JobType == api.BatchJob }) {
		return
	}

	results.Sort(events)
	ideal, err := idealEvents(c, events)
	if err != nil {
		x.note(results.Event{What: results.LabIdeal, Text: err.Error()})
	}
	for _, e := range ideal {
		x.note(e)
	}
}

// idealEvents gives the submissions and faults of a run to [experiment.IdealQueue], and returns an event for each batch task.
func idealEvents(c experiment.Case, events []results.Event) ([]results.Event, error) {
	if err := c.CheckIdeal(); err != nil {
		return nil, err
	}

	var changes []experiment.NodeChange
	change := func(e results.Event, up bool) {
		for _, node := range e.Nodes {
			changes = append(changes, experiment.NodeChange{At: e.At, Node: node, Up: up})
		}
	}

	var tasks []experiment.IdealTask
	var ids []api.TaskID
	for _, e := range events {
		switch e.What {
		case results.LabReady, results.LabJoined, results.LabStarted, results.LabThaw:
			change(e, true)
		case results.LabKill, results.LabUnplug, results.LabFreeze:
			change(e, false)
		case results.LabAsked:
			s, found := c.StepOf(e.Job)
			if !found {
				return nil, fmt.Errorf("no step submits %s", e.Job)
			}
			job := s.NewJob(experiment.Sandbox{})
			for i := range e.Tasks {
				tasks = append(tasks, experiment.IdealTask{Job: &job, Submitted: e.At, Duration: cmp.Or(s.Duration.Seconds(), results.Never)})
				ids = append(ids, api.TaskID{Job: e.Job, Index: i})
			}
		}
	}

	var ideal []results.Event
	for i, outcome := range experiment.IdealQueue(c.Machines(), changes, tasks) {
		if tasks[i].Job.Type != api.BatchJob {
			continue
		}
		if outcome.Responded == results.Never {
			return nil, errors.New("the ideal queue has no capacity for " + ids[i].String())
		}
		ideal = append(ideal, results.Event{
			What: results.LabIdeal, Job: ids[i].Job, Task: ids[i].String(), Waited: outcome.Waited, Responded: outcome.Responded,
		})
	}
	return ideal, nil
}
