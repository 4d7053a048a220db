package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// Version describes this program, see api.Service.
func (rq *Requests) Version(context.Context) (api.Version, error) { return rq.cfg.Version, nil }

// Jobs lists the jobs, see api.Service.
func (rq *Requests) Jobs(ctx context.Context) ([]api.Job, error) {
	w, out := rq.state.View(), []api.Job{}
	for _, j := range w.CurrentJobs() {
		out = append(out, status.Job(w, j))
	}
	rq.state.ExplainJobs(ctx, out)
	return out, nil
}

// Job returns one job, see api.Service.
func (rq *Requests) Job(ctx context.Context, name string) (api.Job, error) {
	w := rq.state.View()
	j, err := status.FindJob(w, name, false)
	if err != nil {
		return api.Job{}, err
	}
	one := []api.Job{status.Job(w, j)}
	rq.state.ExplainJobs(ctx, one)
	return one[0], nil
}

// Tasks lists tasks, see api.Service.
func (rq *Requests) Tasks(ctx context.Context, f api.TaskFilter) ([]api.Task, error) {
	tasks, err := rq.state.Tasks(ctx, f)
	rq.parts.Monitor.AddFinishing(tasks)
	return tasks, err
}

// Task returns one task, see api.Service.
func (rq *Requests) Task(ctx context.Context, id string) (api.Task, error) {
	task, err := rq.state.Task(ctx, id)
	one := []api.Task{task}
	rq.parts.Monitor.AddFinishing(one)
	return one[0], err
}

// History lists the versions of a job, see api.Service.
func (rq *Requests) History(_ context.Context, name string) ([]api.Generation, error) {
	w := rq.state.View()
	j := w.Job(name)
	if j == nil || j.Removed {
		return nil, world.JobNotFound(name)
	}
	return status.History(w, j), nil
}

// Generation returns one version of a job, see api.Service.
func (rq *Requests) Generation(_ context.Context, name, which string) (api.Job, error) {
	w := rq.state.View()
	j := w.Job(name)
	if j == nil || j.Removed {
		return api.Job{}, world.JobNotFound(name)
	}
	spec := status.Version(w, j, which)
	if spec == nil {
		return api.Job{}, api.Errorf(api.JobNotFound, "version %.80q of job %s not found on node %s", which, name, rq.cfg.Name).
			WithHint("other nodes may have other versions; to list the versions on this node, run: orch history %s", name)
	}
	return *spec, nil
}

// servePending says why slots of a job wait or stay, as far as this node knows from coordinating the job.
func (rq *Requests) servePending(_ context.Context, req rpc.JobRequest) (rpc.PendingResponse, error) {
	return rpc.PendingResponse{Slots: status.PendingOf(rq.state.View(), req.Job, req.Incarnation)}, nil
}
