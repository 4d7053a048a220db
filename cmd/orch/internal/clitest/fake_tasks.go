package clitest

import (
	"cmp"
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Tasks filters the tasks of the test.
func (f *Fake) Tasks(_ context.Context, filter api.TaskFilter) ([]api.Task, error) {
	if f.Err != nil || f.TasksAt == nil {
		return nil, f.Err
	}
	f.Mu.Lock()
	f.Polls++
	poll := f.Polls
	f.Mu.Unlock()
	all, err := f.TasksAt(poll)
	var some []api.Task
	for _, t := range all {
		ofJob := filter.Job == "" || t.Job == filter.Job
		inState := filter.State == "" || t.State == filter.State
		onNode := filter.Node == "" || string(t.Node) == filter.Node
		if ofJob && inState && onNode {
			some = append(some, t)
		}
	}
	return some, err
}

func (f *Fake) Task(_ context.Context, id string) (api.Task, error) {
	if f.Err != nil {
		return api.Task{}, f.Err
	}
	all, err := f.TasksAt(1)
	for _, t := range all {
		if t.ID == id || t.Attempt == id {
			return t, err
		}
	}
	return api.Task{}, api.Errorf(api.TaskNotFound, "there is no task %s", id)
}

// Explain returns the tasks of a job, or one task, with the awards in f.sheets.
func (f *Fake) Explain(ctx context.Context, name string) (e api.Explanation, err error) {
	id, _ := api.ParseTaskID(name)
	e.Job, err = f.Job(ctx, cmp.Or(id.Job, name))
	if err != nil {
		return e, err
	}
	all, err := f.Tasks(ctx, api.TaskFilter{Job: e.Job.Name})
	e.Tasks = []api.TaskStory{}
	for _, t := range all {
		if id.Job != "" && t.ID != name {
			continue
		}
		s := api.TaskStory{Task: t, History: f.past[t.ID]}
		sheet := f.sheets[t.ID]
		s.Because = sheet.Reason
		if len(sheet.Awards) > 0 {
			s.Task.Reason, s.Award = "", &sheet.Awards[0]
		}
		e.Tasks = append(e.Tasks, s)
	}
	slices.SortFunc(e.Tasks, func(a, b api.TaskStory) int { return a.Task.Index - b.Task.Index })
	e.Refusals = append([]api.RefusalGroup{}, f.refusals...)
	if s, err := api.FindService(f.ServiceList, e.Job.Name); err == nil {
		e.Service = &s
	}
	return e, err
}

func (f *Fake) Auction(_ context.Context, id string, back int) (api.Sheet, error) {
	if s, ok := f.sheets[id]; ok && back == 0 {
		return s, nil
	}
	return api.Sheet{}, api.Errorf(api.AuctionExpired, "the sheet of %s is not kept any more", id)
}

// RestartTask lets the task run again at the third poll.
func (f *Fake) RestartTask(ctx context.Context, id string, _ api.TaskRestart) (api.Task, error) {
	if f.Silent {
		<-ctx.Done()
		return api.Task{}, ctx.Err()
	}
	t, err := f.Task(ctx, id)
	if err != nil {
		return t, err
	}
	if t.State != api.Running {
		return t, api.Errorf(api.NotRunning, "task %s is %s", id, t.State)
	}
	f.did("restart task %s", id)
	t.State, t.Restarts = api.Starting, t.Restarts+1
	polls := 0
	f.TasksAt = func(int) ([]api.Task, error) {
		polls++
		if polls > 2 {
			t.State = api.Running
		}
		return []api.Task{t}, nil
	}
	return t, nil
}

// MoveTask lets the task run on its new node at the next poll.
func (f *Fake) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	t, err := f.Task(ctx, id)
	if err != nil {
		return t, err
	}
	how := ""
	if m.WithoutData {
		how = " without data"
	}
	f.did("move task %s to %q%s", id, m.Node, how)
	t.Home, t.Moves = api.NodeID(m.Node), f.Moves
	if f.Unmoved {
		return t, nil
	}
	next := t
	if m.Node != "" {
		next.Node = t.Home
	}
	f.TasksAt = Steps([]api.Task{next})
	return t, nil
}
