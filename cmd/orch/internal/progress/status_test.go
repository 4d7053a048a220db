package progress_test

import (
	"context"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// task makes a task of web.
func task(index int, state api.TaskState, node string) api.Task {
	return api.Task{Index: index, State: state, NodeName: node, Desired: "running", TemplateHash: "aaaa"}
}

func because(t api.Task, reason string) api.Task {
	t.Reason = reason
	return t
}

// TestHealthy wants tasks to pass their health checks if somebody waits for that.
func TestHealthy(t *testing.T) {
	checked := api.Job{Replicas: 1, Healthcheck: api.Healthcheck{TCP: ":80"}}
	for _, c := range []struct {
		job    api.Job
		health string
		want   progress.Outcome
	}{
		{checked, "", progress.Changing}, {checked, "starting", progress.Changing}, {checked, "unhealthy", progress.Changing},
		{checked, "healthy", progress.Reached},
		{api.Job{Replicas: 1}, "starting", progress.Changing}, {api.Job{Replicas: 1}, "", progress.Reached}, // the image may have checks
	} {
		one := task(0, api.Running, "n1")
		one.Health = c.health
		s := progress.Status{Job: c.job, Tasks: []api.Task{one}, Healthy: true}
		if got := s.Outcome(); got != c.want {
			t.Errorf("health %q, checks %+v: got %d, want %d", c.health, c.job.Healthcheck, got, c.want)
		}
		one.HealthReport = "the image has no curl"
		if c.health == "" {
			s.Tasks = []api.Task{one}
			if s.Outcome() != progress.Reached {
				t.Errorf("without its program, the check counts: got %d", s.Outcome())
			}
		}
		s.Healthy = false
		if s.Outcome() != progress.Reached {
			t.Errorf("health %q: got %d, although nobody waits for it", c.health, s.Outcome())
		}
	}
}

func TestOutcome(t *testing.T) {
	awaitsNetwork := because(task(0, api.Pending, ""), api.AwaitsNetwork+"vpn.0")
	awaitsNetwork.ReasonCode = api.ReasonAwaitsNetwork

	ended := api.Job{Replicas: 1, Status: &api.Status{State: api.JobStopped}}
	again := task(0, api.Pending, "")
	again.Failures = 1
	leftover := task(3, api.Running, "n1")
	other := task(1, api.Running, "n1")
	other.TemplateHash = "bbbb"
	stays := task(0, api.Running, "n1")
	stays.Stays = "cannot be replaced: no room"
	old := map[string]bool{"aaaa": true}
	for name, c := range map[string]struct {
		job   api.Job
		slots []api.Task
		extra []api.Task
		old   map[string]bool
		want  progress.Outcome
	}{
		"nothing yet":           {job: api.Job{Replicas: 1}, want: progress.Changing},
		"nothing wanted":        {job: api.Job{Replicas: 0}, want: progress.Reached},
		"scaled down, one left": {job: api.Job{Replicas: 0}, extra: []api.Task{leftover}, want: progress.Changing},
		"all run": {job: api.Job{Replicas: 2}, slots: []api.Task{task(0, api.Running, "n1"), task(1, api.Running, "n1")},
			want: progress.Reached},
		"one of two":             {job: api.Job{Replicas: 2}, slots: []api.Task{task(0, api.Running, "n1")}, want: progress.Changing},
		"pulling":                {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Pulling, "n1")}, want: progress.Changing},
		"pending, not yet asked": {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Pending, "")}, want: progress.Changing},
		"pending, refused": {job: api.Job{Replicas: 1}, slots: []api.Task{because(task(0, api.Pending, ""), "no room")},
			want: progress.Blocked},
		"pending for a network": {job: api.Job{Replicas: 1},
			slots: []api.Task{awaitsNetwork}, want: progress.Changing},
		"one runs, one refused": {job: api.Job{Replicas: 2},
			slots: []api.Task{task(0, api.Running, "n1"), because(task(1, api.Pending, ""), "no room")}, want: progress.Blocked},
		"one pulls, one refused": {job: api.Job{Replicas: 2},
			slots: []api.Task{task(0, api.Pulling, "n1"), because(task(1, api.Pending, ""), "no room")}, want: progress.Changing},
		"failed":              {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Failed, "n1")}, want: progress.Failed},
		"failed, to be tried": {job: api.Job{Replicas: 1}, slots: []api.Task{again}, want: progress.Failed},
		"failed and refused": {job: api.Job{Replicas: 2},
			slots: []api.Task{task(0, api.Failed, "n1"), because(task(1, api.Pending, ""), "no room")}, want: progress.Failed},
		"failed, other starts": {job: api.Job{Replicas: 2}, slots: []api.Task{task(0, api.Failed, "n1"), task(1, api.Starting, "n1")},
			want: progress.Changing},
		"lost": {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Lost, "n1")}, want: progress.Changing},
		"lost, at most once": {job: api.Job{Type: api.BatchJob, Restart: api.Restart{Policy: "no"}, Replicas: 1},
			slots: []api.Task{{State: api.Lost, Over: true}}, want: progress.Failed},
		"stopped by somebody": {job: ended, slots: []api.Task{task(0, api.Running, "n1")}, want: progress.Stopped},
		"batch runs": {job: api.Job{Type: api.BatchJob, Replicas: 1},
			slots: []api.Task{task(0, api.Running, "n1")}, want: progress.Changing},
		"batch complete": {job: api.Job{Type: api.BatchJob, Replicas: 1},
			slots: []api.Task{task(0, api.Complete, "n1")}, want: progress.Reached},
		"batch half complete": {job: api.Job{Type: api.BatchJob, Replicas: 2},
			slots: []api.Task{task(0, api.Complete, "n1"), task(1, api.Running, "n1")}, want: progress.Changing},
		"batch failed, other not": {job: api.Job{Type: api.BatchJob, Replicas: 2},
			slots: []api.Task{task(0, api.Complete, "n1"), task(1, api.Failed, "n1")}, want: progress.Failed},
		"restart: old copy": {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Running, "n1")},
			old: old, want: progress.Changing},
		"restart: old failure": {job: api.Job{Replicas: 1}, slots: []api.Task{task(0, api.Failed, "n1")},
			old: old, want: progress.Changing},
		"restart: new copy": {job: api.Job{Replicas: 1}, slots: []api.Task{other}, old: old, want: progress.Reached},
		"restart: half": {job: api.Job{Replicas: 2}, slots: []api.Task{task(0, api.Running, "n1"), other},
			old: old, want: progress.Changing},
		"restart: of a restart": {job: api.Job{Replicas: 2}, slots: []api.Task{task(0, api.Running, "n1"), other},
			old: map[string]bool{"cccc": true}, want: progress.Changing},
		"restart: nobody takes": {job: api.Job{Replicas: 2}, slots: []api.Task{stays, other}, old: old, want: progress.Blocked},
		"restart: one has a turn": {job: api.Job{Replicas: 2}, slots: []api.Task{stays, task(1, api.Running, "n1")},
			old: old, want: progress.Changing},
		"drained, not asked for": {job: api.Job{Replicas: 1}, slots: []api.Task{stays}, want: progress.Reached},
		"restart: batch complete": {job: api.Job{Type: api.BatchJob, Replicas: 1},
			slots: []api.Task{task(0, api.Complete, "n1")}, old: old, want: progress.Reached},
	} {
		if got := (progress.Status{Job: c.job, Tasks: c.slots, Leaving: c.extra, Old: c.old}).Outcome(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// sizedJob is a service with one job, of which one task is lost and the others wait.
type sizedJob struct {
	api.Service
	tasks int
}

func (s sizedJob) Job(context.Context, string) (api.Job, error) {
	return api.Job{Status: &api.Status{Wanted: s.tasks}}, nil
}

func (s sizedJob) Tasks(_ context.Context, f api.TaskFilter) ([]api.Task, error) {
	all := append(slices.Repeat([]api.Task{{State: api.Pending}}, s.tasks-1), api.Task{State: api.Lost})
	return slices.DeleteFunc(all, func(t api.Task) bool { return f.State != "" && t.State != f.State }), nil
}

func TestBriefStatusOmitsTheWaitingTasksOfALargeJob(t *testing.T) {
	for tasks, want := range map[int]int{3: 3, 10_000: 1} {
		s, err := progress.BriefStatusOf(t.Context(), sizedJob{tasks: tasks}, "web")
		if err != nil || len(s.Tasks) != want {
			t.Errorf("%d tasks: got %d, %v; want %d", tasks, len(s.Tasks), err, want)
		}
	}
}
