package dashboard

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A run is the tasks of a batch job from one start of it, as far as a node has had them.
type run struct {
	Tasks []api.Task
	next  time.Time // when the following run was created; zero for the latest
}

// runsOf returns the runs of a batch job that the cluster remembers, newest first.
func (p *Page) runsOf(ctx context.Context, job api.Job) ([]run, error) {
	if job.Type != api.BatchJob {
		return nil, nil
	}
	tasks, err := fetch(ctx, p.service.Tasks, api.TaskFilter{Job: job.Name, All: true})
	byLife := map[int64][]api.Task{}
	for _, t := range tasks {
		if t.Epoch > 0 {
			byLife[t.Life] = append(byLife[t.Life], t)
		}
	}
	var all []run
	var next time.Time
	for _, life := range slices.Backward(slices.Sorted(maps.Keys(byLife))) {
		r := run{byLife[life], next}
		all = append(all, r)
		next = r.created()
	}
	return all, err
}

// Began returns when the first task started.
func (r run) Began() time.Time {
	start := func(t api.Task) time.Time { return *cmp.Or(t.StartedAt, &t.CreatedAt) }
	return start(slices.MinFunc(r.Tasks, func(a, b api.Task) int { return start(a).Compare(start(b)) }))
}

// Took returns how long the run took, or "" if it has not ended.
func (r run) Took() string {
	var end time.Time
	for _, t := range r.Tasks {
		if !t.State.Final() || t.FinishedAt == nil {
			return ""
		}
		if t.FinishedAt.After(end) {
			end = *t.FinishedAt
		}
	}
	return max(0, end.Sub(r.Began())).Round(time.Second).String()
}

// Result returns the task that stands for the run: one that has failed, or else one that is not complete, or else the first.
func (r run) Result() taskRow {
	at := slices.IndexFunc(r.Tasks, func(t api.Task) bool { return t.State == api.Failed })
	if at < 0 {
		at = slices.IndexFunc(r.Tasks, func(t api.Task) bool { return t.State != api.Complete })
	}
	return newTaskRow(api.TaskStory{Task: r.Tasks[max(0, at)]}, alertList{})
}

// created returns when the first task got its node.
func (r run) created() time.Time {
	return slices.MinFunc(r.Tasks, func(a, b api.Task) int { return a.CreatedAt.Compare(b.CreatedAt) }).CreatedAt
}

// clockTick is how much too early the time of a line can be. That of a process comes from its file, whose clock is coarse.
const clockTick = 10 * time.Millisecond

// Logs returns the address of the output of the run. It selects that by time, since the attempts of all runs have the same names.
func (r run) Logs() string {
	q := url.Values{"logs": {r.Tasks[0].Job}, "since": {r.created().Add(-clockTick).UTC().Format(time.RFC3339Nano)}}
	if !r.next.IsZero() {
		q.Set("until", r.next.Add(-clockTick).UTC().Format(time.RFC3339Nano))
	}
	return "?" + q.Encode()
}
