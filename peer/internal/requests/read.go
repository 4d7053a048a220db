package requests

import (
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// maxCoordinators is how many nodes one list asks at most, so that it comes in time even if
// hundreds of jobs wait.
const maxCoordinators = 64

// Version describes this program, see api.Service.
func (rq *Requests) Version(context.Context) (api.Version, error) { return rq.cfg.Version, nil }

// Jobs lists the jobs, see api.Service.
func (rq *Requests) Jobs(ctx context.Context) ([]api.Job, error) {
	w, out := rq.state.View(), []api.Job{}
	for _, j := range w.CurrentJobs() {
		out = append(out, status.Job(w, j))
	}
	rq.explainJobs(ctx, out)
	return out, nil
}

// Job returns one job, see api.Service.
func (rq *Requests) Job(ctx context.Context, name string) (api.Job, error) {
	w := rq.state.View()
	j, err := findJob(w, name, false)
	if err != nil {
		return api.Job{}, err
	}
	one := []api.Job{status.Job(w, j)}
	rq.explainJobs(ctx, one)
	return one[0], nil
}

// findJob returns the job that a user has named. Only with removed it also finds one that was removed.
func findJob(w *world.World, name string, removed bool) (*record.Job, error) {
	if err := status.CheckReadable(w, name); err != nil {
		return nil, err
	}
	j := w.Job(name)
	if j == nil || j.Removed && !removed {
		return nil, world.JobNotFound(name)
	}
	return j, nil
}

// explainJobs adds the reasons why jobs are not as wanted. If this node does not know them, it asks
// the coordinators of the jobs.
func (rq *Requests) explainJobs(ctx context.Context, jobs []api.Job) {
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout)
	defer cancel()
	asked := 0
	for _, j := range jobs {
		s := j.Status
		if s == nil || s.Reason != "" || s.Pending == 0 && s.State != api.JobUpdating || j.Coordinator == "" || j.Coordinator == rq.state.ID {
			continue
		}
		if asked++; asked > maxCoordinators {
			return
		}
		resp, err := rpc.Pending.Call(ctx, rq.state.RPC, j.Coordinator, rpc.JobRequest{Job: j.Name, Incarnation: j.CreatedAt.UnixMilli()})
		if err == nil { // otherwise only the reason is missing
			s.Reason = status.PendingReason(j.Name, resp.Slots)
		}
	}
}

// Tasks lists tasks, see api.Service.
func (rq *Requests) Tasks(ctx context.Context, f api.TaskFilter) ([]api.Task, error) {
	w := rq.state.View()
	jobs, err := jobsFor(w, f)
	if err != nil {
		return nil, err
	}
	tasks, shouldGo, coordinators := []api.Task{}, map[string]bool{}, map[string]api.NodeID{}
	for _, j := range jobs {
		for _, k := range status.SlotsToShow(w, j, f.All) {
			t := status.Task(w, j, k)
			if f.State != "" && t.State != f.State || f.Node != "" && !status.MatchesNode(f.Node, t.Node, t.NodeName) {
				continue
			}
			tasks = append(tasks, t)
			if k.Incarnation != j.Incarnation() {
				continue // it has the id of the task that runs now
			}
			if shouldGo[t.ID] = status.ShouldReplace(w, j, k); shouldGo[t.ID] || waits(t) {
				coordinators[j.Spec.Name] = ""
			}
		}
		if _, needed := coordinators[j.Spec.Name]; needed {
			coordinators[j.Spec.Name] = w.Coordinator(j)
		}
	}
	rq.explainTasks(ctx, tasks, shouldGo, coordinators)
	return tasks, nil
}

// jobsFor lists the jobs whose tasks are asked for, by name.
func jobsFor(w *world.World, f api.TaskFilter) ([]*record.Job, error) {
	if f.Job == "" {
		return w.AllJobs(), nil
	}
	j, err := findJob(w, f.Job, f.All)
	return []*record.Job{j}, err
}

// Task returns one task, see api.Service.
func (rq *Requests) Task(ctx context.Context, id string) (api.Task, error) {
	tid, err := api.ParseTaskID(id)
	if err != nil {
		return api.Task{}, err
	}
	w := rq.state.View()
	j, k, err := findSlot(w, tid, id)
	if err != nil {
		return api.Task{}, err
	}
	one := []api.Task{status.Task(w, j, k)}
	shouldGo, coordinators := map[string]bool{one[0].ID: status.ShouldReplace(w, j, k)}, map[string]api.NodeID{tid.Job: w.Coordinator(j)}
	if tid.Epoch != 0 && tid.Epoch != one[0].Epoch {
		return api.Task{}, api.Errorf(api.TaskNotFound, "attempt %s is not known; the last is %s", id, one[0].Attempt)
	}
	rq.explainTasks(ctx, one, shouldGo, coordinators)
	return one[0], nil
}

// findSlot returns the slot of a task, and its job. Typed is the id as the user has written it.
func findSlot(w *world.World, id api.TaskID, typed string) (j *record.Job, k record.SlotKey, err error) {
	switch j = w.Job(id.Job); {
	case j == nil:
		err = api.Errorf(api.TaskNotFound, "no task %s: no job is named %s", typed, id.Job)
	case w.Wants(j, id.Index) || w.Slots(j.Slot(id.Index)) != nil,
		id.Index < j.Spec.Replicas && !j.Lifecycle().Global && w.BoundNodes(j, j.Slot(id.Index)) != nil: // it may be moved before it runs
		k = j.Slot(id.Index)
	case j.Lifecycle().Global:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s: it has one on each node that may run it", id.Job, id.Slot()).
			WithHint("orch ps %s lists them", id.Job)
	default:
		err = api.Errorf(api.TaskNotFound, "job %s has no task %s (it has %d)", id.Job, api.IndexName(id.Index), j.Spec.Replicas)
	}
	return j, k, err
}

// waits reports whether a task should have a node, and has none.
func waits(t api.Task) bool {
	return t.Desired != "stopped" && (t.State == api.Pending || t.State == api.Lost || t.State == api.Failed)
}

// explainTasks adds the reasons why tasks wait, or stay where they should not. Only the
// coordinators of their jobs know them. If one does not answer in time, its reasons are missing.
func (rq *Requests) explainTasks(ctx context.Context, tasks []api.Task, shouldGo map[string]bool, coordinators map[string]api.NodeID) {
	open := map[rpc.JobRequest][]*api.Task{}
	for i := range tasks {
		if t := &tasks[i]; waits(*t) || shouldGo[t.ID] {
			j := rpc.JobRequest{Job: t.Job, Incarnation: t.Life}
			open[j] = append(open[j], t)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout)
	defer cancel()
	asked := 0
	for j, open := range open {
		coordinator := coordinators[j.Job]
		if coordinator == "" || coordinator == rq.state.ID {
			continue
		}
		if asked++; asked > maxCoordinators {
			return
		}
		resp, _ := rpc.Pending.Call(ctx, rq.state.RPC, coordinator, j) // if it fails, only the reasons are missing
		for _, t := range open {
			if known, ok := resp.Slots[t.Index]; ok {
				explain(t, known)
			}
		}
	}
}

// explain adds to a task what its job's coordinator says about why it waits, or stays on its node.
func explain(t *api.Task, known status.Pending) {
	switch {
	case known.Epoch != 0 && known.Epoch != t.Epoch: // about another attempt
	case known.Epoch != 0:
		if t.Stays = known.Why; known.Soon != "" {
			t.Reason, t.ReasonCode = known.Soon, known.Code
		}
	default:
		if t.State == api.Pending || t.Reason == "" {
			t.Reason, t.ReasonCode = known.Why, known.Code
		} else if t.State == api.Lost && !strings.Contains(t.Reason, known.Why) {
			t.Reason = reason.Join(t.Reason, known.Why)
		}
		t.Auction = known.AuctionID
	}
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
		return api.Job{}, api.Errorf(api.JobNotFound, "version %.80q of job %s is not known to node %s", which, name, rq.cfg.Name).
			WithHint("orch history %s lists those that are; other nodes may know others", name)
	}
	return *spec, nil
}

// servePending says why slots of a job wait or stay, as far as this node knows from coordinating the job.
func (rq *Requests) servePending(_ context.Context, req rpc.JobRequest) (rpc.PendingResponse, error) {
	return rpc.PendingResponse{Slots: status.PendingOf(rq.state.View(), req.Job, req.Incarnation)}, nil
}
